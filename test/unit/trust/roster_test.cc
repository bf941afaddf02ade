#include "trust/roster.h"

#include <doctest/doctest.h>

#include "unit/trust/fixtures.h"

namespace shoal::trust::roster_test {
namespace {

using namespace fixtures;

Identity task(TokenId token, std::uint8_t number) {
  return {task_grant(token, "", "web"), number, "task-" + std::to_string(number), place(number)};
}

/// In this fixture, the tasks 1 and 2 of token 7 fill half of a proxy's roster.
struct HalfFull {
  HalfFull() {
    options.peers_max = 4;
    roster.emplace(options, host, ledger, sessions);
    for (std::uint8_t number = 1; number <= 2; ++number) {
      Peer& peer = *roster->add(*sessions.add({}, Session(number, {}, 1, false, task(7, number))));
      roster->on_profile(peer, {1});
      roster->on_response({}, peer);
    }
  }

  Options options = proxy_options();
  RecordingHost host;
  Ledger ledger;
  Sessions sessions;
  std::optional<Roster> roster;
};

}  // namespace

TEST_CASE_FIXTURE(HalfFull, "a token with half of the peers gets no more, and keeps those that it has") {
  CHECK_FALSE(roster->find_quota(task(7, 3)));
  CHECK(roster->find_quota(task(8, 3)));
  CHECK(roster->find_quota(task(7, 1)));
  CHECK(roster->peers().size() == 2);
}

TEST_CASE_FIXTURE(HalfFull, "a task may restart in its own place although its token has no room") {
  Identity successor = task(7, 1);
  successor.run = 99;
  CHECK(roster->find_quota(successor));
  successor.address = place(9);
  CHECK_FALSE(roster->find_quota(successor));
}

TEST_CASE_FIXTURE(HalfFull, "a task that has left makes room for another of its token") {
  Peer& peer = *roster->named("task-1");
  roster->on_profile(peer, {2, "", true});
  roster->on_response({}, peer);
  CHECK(roster->find_quota(task(7, 3)));
  CHECK(roster->named("task-1") == nullptr);
}

TEST_CASE_FIXTURE(HalfFull, "the limit spares a task from the state file, and a proxy that only reports") {
  host.servers["task-3"] = 7;
  CHECK(roster->find_quota(task(7, 3)));
  options.reports_only = true;
  CHECK(roster->find_quota(task(7, 4)));
}

}  // namespace shoal::trust::roster_test
