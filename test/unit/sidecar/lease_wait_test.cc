#include "sidecar/policy/lease_wait.h"

#include <doctest/doctest.h>

#include <cctype>
#include <string>
#include <string_view>

#include "harness.h"

namespace shoal::sidecar::lease_wait_test {
namespace {

/// If a task's address may have passed to another program, its server stays out of rotation until the task renews its
/// etcd lease. Returns true if the sidecar ends this wait early for the first task in `tasks`, because the backend
/// needs the server. Each letter describes one task of the backend, and is upper case if that task is able to serve:
///   c  The task's version is chosen to get requests.
///   s  The task's version is on standby, with 0% of the requests.
///   b  The task is a backup server.
///   r  The task's version was rolled back.
bool ends(std::string_view tasks, std::uint32_t floor_percent = 50) {
  const auto preference = [](char letter) {
    return static_cast<Preference>(std::string_view("csbr").find(static_cast<char>(std::tolower(letter))));
  };
  LeaseWait wait;
  for (const char letter : tasks) wait.add(preference(letter), std::isupper(letter) != 0);
  return wait.ends_for(preference(tasks[0]), floor_percent);
}

}  // namespace

TEST_CASE("The wait for a long lease follows the removal floor, but never ends while half of the backend is left") {
  for (std::size_t all = 1; all <= 12; ++all) {
    for (std::size_t left = 0; left < all; ++left) {
      const std::string tasks = std::string(all - left, 'c') + std::string(left, 'C');
      CAPTURE(tasks);
      CHECK(ends(tasks, 0) == (left == 0));
      CHECK(ends(tasks, 25) == (4 * left < all));
      CHECK(ends(tasks, 50) == (2 * left < all));
      CHECK(ends(tasks, 100) == (2 * left < all));
    }
  }
}

TEST_CASE("Idle tasks neither end nor prolong the wait for a long lease") {
  CHECK_FALSE(ends("cCsssbbbrrr"));
  CHECK(ends("cccCSSSBBBRRR"));
}

TEST_CASE("The wait for a long lease goes on while standby tasks or a backup have taken over") {
  CHECK_FALSE(ends("ccccSS"));
  CHECK(ends("ccccS"));
  CHECK_FALSE(ends("ccccB"));
  CHECK(ends("cRRRR"));
}

TEST_CASE("A server that would stay idle waits for its long lease") {
  for (const char* tasks : {"scccC", "bcccC", "bsssS", "bbbB", "rcccC", "rsssS", "rB", "rrrR"})
    CHECK_FALSE_MESSAGE(ends(tasks), std::string(tasks));
  for (const char* tasks : {"sc", "sssS", "sR", "bcs", "bR", "rcsb"}) CHECK_MESSAGE(ends(tasks), std::string(tasks));
}

TEST_CASE("A task's preference follows from its share, unless it is a backup") {
  share::Rule rule;
  REQUIRE(share::parse_rule("version=v2 0% version=v3 0%", rule).empty());
  const BackendPolicy policy{.rule = &rule, .rolled_back = 0b10};
  CHECK(preference_of({}, 0, false) == Preference::kChosen);
  CHECK(preference_of(policy, share::kOthers, false) == Preference::kChosen);
  CHECK(preference_of(policy, 0, false) == Preference::kStandby);
  CHECK(preference_of(policy, 1, false) == Preference::kRolledBack);
  CHECK(preference_of(policy, 0, true) == Preference::kBackup);
  CHECK(preference_of(policy, 1, true) == Preference::kRolledBack);
}

TEST_CASE("The core applies haproxy.removal_floor to a long lease") {
  for (const std::uint32_t floor_percent : {0U, 50U}) {
    Options options = Harness::default_options();
    options.policy.removal_floor = floor_percent;
    Harness harness(options);
    Registry& registry = harness.core->registry();
    harness.lease(LeaseFact::Kind::kCanAsk);
    for (const int host : {1, 2, 3}) {
      KeyFact key;
      key.node.assign_cut("etcd:" + std::to_string(host));
      key.value.place = {Harness::host(host), 8080};
      key.value.owner = owner_of_key(key.node, "shoal");
      harness.key(key);
      harness.run(1s);
      if (host < 3) registry.endpoints().doubt(harness.now, registry.find(key.node), Endpoints::Doubt::kEverywhere);
    }
    harness.run(10s);
    harness.lease(LeaseFact::Kind::kLongWait, "etcd:1");
    harness.lease(LeaseFact::Kind::kLongWait, "etcd:2");
    harness.run(1s);
    CHECK(harness.haproxy().serving("shoal") == (floor_percent == 0 ? 1 : 2));
  }
}

}  // namespace shoal::sidecar::lease_wait_test
