#include <doctest/doctest.h>

#include <array>

#include "cli/judge/life_watch.h"
#include "cli/judge/request_watch.h"

namespace shoal::cli::probation_test {
namespace {

using Fate = RequestWatch::Fate;
using Side = RequestWatch::Side;
constexpr const char* kFails = "fails most of its requests";
constexpr const char* kHangs = "accepts requests and answers few or none";

/// Simulates one sidecar with the tasks "old" and "new" in one backend.
struct Pair {
  Pair() {
    cluster.sidecars.emplace_back().name = "proxy";
    for (const char* name : {"old", "new"}) {
      admin::Member& member = cluster.members.emplace_back();
      member.name = name;
      member.status = admin::MemberState::kAlive;
      member.tags = {{"role", "task"}};
      admin::Server& server = cluster.sidecars[0].servers.emplace_back();
      server.node = server.address = name;
      server.pool = "web";
      server.state = admin::ServerState::kServing;
    }
  }

  admin::Server& server(bool is_new) { return cluster.sidecars[0].servers[is_new ? 1 : 0]; }
  void serve(bool is_new, std::uint32_t count, std::uint32_t errors, std::uint32_t refusals = 0) {
    admin::Totals& sum = totals[is_new ? 1 : 0];
    sum = {sum.asked + count, sum.answers + count, sum.requests + count, sum.failures + errors,
           sum.status_4xx + refusals};
  }
  void change() {
    look();
    changed["new"] = 0;
    look();
  }
  /// Returns what has gone wrong with the new task, or "" if nothing has.
  std::string look(Duration later = 1s) {
    for (std::size_t i = 0; i < cluster.sidecars[0].servers.size(); ++i) {
      traffic.at(i).totals = totals.at(i);
      cluster.sidecars[0].servers[i].traffic = traffic.at(i);
    }
    now += later;
    lives.on_snapshot(now, cluster, changed);
    requests.on_snapshot(now, cluster, [this](const std::string& task, const admin::Server&) {
      return changed.contains(task) ? Side::kNew : Side::kOld;
    });
    return requests.casualty().value_or(lives.casualty().value_or(Casualty())).what;
  }

  ClusterSnapshot cluster;
  std::array<admin::Totals, 2> totals{};
  std::array<admin::Traffic, 2> traffic{};
  LifeWatch::Changed changed;
  LifeWatch lives;
  RequestWatch requests;
  Instant now{};
};

}  // namespace

TEST_CASE_FIXTURE(Pair, "a probation passes a task without traffic, and one with a few stray errors") {
  change();
  CHECK(look(1min).empty());
  serve(true, 1, 1);
  CHECK(look().empty());
  CHECK((requests.awaits_verdict() && !requests.suspect() && !requests.has_served("new")));
  serve(true, 1, 1);
  CHECK(look().empty());
  CHECK(requests.suspect());
  serve(true, 100, 40);
  CHECK(look().empty());
  CHECK((!requests.awaits_verdict() && !requests.suspect() && requests.has_served("new")));
}

TEST_CASE_FIXTURE(Pair, "three errors reject a task, however many requests its former worker has served") {
  serve(true, 5000, 0);
  change();
  serve(true, 3, 3);
  CHECK(look() == kFails);
  serve(true, 5000, 0);
  CHECK(look() == kFails);
}

TEST_CASE_FIXTURE(Pair, "the requests that a former worker has cut do not count against the new one") {
  look();
  serve(true, 50, 50);
  changed["new"] = 0;
  CHECK(look().empty());
  CHECK_FALSE(requests.awaits_verdict());
}

TEST_CASE_FIXTURE(Pair, "a sidecar that restarts or appears late brings no earlier errors") {
  serve(true, 10, 10);
  SUBCASE("it restarts") {
    change();
    totals[1] = {5, 5, 5, 5};
  }
  SUBCASE("it appears late") {
    change();
    cluster.sidecars[0].name = "other";
  }
  CHECK(look().empty());
  CHECK_FALSE(requests.awaits_verdict());
}

TEST_CASE_FIXTURE(Pair, "the verdict stays open while the latest requests fail, until they recover or go on") {
  change();
  serve(true, 500, 0);
  look();
  CHECK_FALSE(requests.awaits_verdict());
  for (int second = 0; second < 7; ++second) {
    serve(true, 3, 3);
    CHECK(look().empty());
    CHECK(requests.awaits_verdict());
  }
  SUBCASE("they go on") {
    serve(true, 3, 3);
    CHECK(look() == kFails);
  }
  SUBCASE("they recover") {
    for (int second = 0; second < 7; ++second) {
      serve(true, 3, 0);
      CHECK(look().empty());
    }
    CHECK_FALSE(requests.awaits_verdict());
  }
}

TEST_CASE_FIXTURE(Pair, "a probation does not count the errors that the old version had too") {
  serve(false, 100, 45);
  change();
  serve(true, 100, 60);
  CHECK(look().empty());
  serve(true, 100, 100);
  CHECK(look() == kFails);
}

TEST_CASE("a probation rejects a change that fails what a mostly failing old version has served") {
  for (const std::uint32_t errors : {7U, 10U}) {
    Pair pair;
    pair.serve(false, 100, 70);
    pair.change();
    pair.serve(true, 12, 12 * errors / 10);
    CHECK(pair.look().empty());
    CHECK(pair.requests.suspect().has_value() == (errors == 10));
    pair.serve(true, 50, 5 * errors);
    CHECK(pair.look().empty() == (errors == 7));
  }
}

TEST_CASE_FIXTURE(Pair, "a change is not blamed for an outage that the old version shows too") {
  serve(false, 5000, 0);
  look();
  SUBCASE("it has begun just before") {
    serve(false, 30, 30);
    change();
  }
  SUBCASE("it begins later") {
    change();
    serve(false, 100, 100);
  }
  serve(true, 100, 100);
  CHECK(look().empty());
  CHECK(requests.sees_mostly_errors());
}

TEST_CASE_FIXTURE(Pair, "after a return, the old version shows whether the new one was at fault") {
  serve(false, 100, 0);
  traffic[0].response_ms = 10;
  change();
  serve(true, 10, 10);
  REQUIRE(look() == kFails);
  requests.on_return(now);
  serve(false, 100, 100);  // The rejected version's options may cause these.
  look();
  CHECK(requests.fate_of_old(now) == Fate::kUnknown);
  Fate expected = Fate::kFailsToo;
  Duration wait = 1s;
  SUBCASE("it fails") { serve(false, 50, 50); }
  SUBCASE("it fails for a moment") {
    serve(false, 5, 5);
    look();
    serve(false, 50, 0);
  }
  SUBCASE("it hangs") {
    totals[0].asked += 50;
    wait = 10s;
  }
  SUBCASE("it serves") {
    serve(false, 2, 0);
    expected = Fate::kServes;
  }
  SUBCASE("no request comes") {
    wait = 10s;
    expected = Fate::kServes;
  }
  look(wait);
  CHECK(requests.fate_of_old(now) == expected);
}

TEST_CASE("a probation believes a sidecar that finds a hang, unless the old version hangs too") {
  for (const bool is_common : {false, true}) {
    Pair pair;
    pair.change();
    pair.totals[1].asked = 20;
    pair.traffic[1].unanswered = 20;
    if (is_common) pair.traffic[0].unanswered = 20;
    CHECK(pair.look().empty());
    CHECK(pair.look(6s).empty());  // It may be cold.
    CHECK(pair.look(2s) == (is_common ? "" : kHangs));
  }
}

TEST_CASE("a probation notices a task that answers only with 4xx, unless the old version got such requests too") {
  for (const std::uint32_t old_refusals : {10U, 80U}) {
    Pair pair;
    pair.serve(false, 100, 0, old_refusals);
    pair.change();
    pair.serve(true, 15, 0, 15);
    CHECK(pair.look().empty());
    pair.serve(true, 25, 0, 24);
    CHECK(pair.look().empty() == (old_refusals == 80));
  }
}

TEST_CASE_FIXTURE(Pair, "a probation notices a task that falls silent, unless the old version was slow") {
  serve(false, 100, 0);
  const char* verdict = "";
  SUBCASE("the old version is prompt") {
    traffic[0].response_ms = 20;
    verdict = kHangs;
  }
  SUBCASE("the old version is slow") { traffic[0].response_ms = 5000; }
  SUBCASE("the old version has answered nothing of late") {}
  change();
  serve(true, 10, 0);
  CHECK(look().empty());
  CHECK_FALSE(requests.awaits_verdict());
  totals[1].asked += 6;
  for (int second = 0; second < 8; ++second) {
    CHECK(look().empty());
    ++totals[1].asked;
    ++totals[1].requests;  // A client gives up.
  }
  CHECK(requests.awaits_verdict());
  CHECK(look() == verdict);
}

TEST_CASE_FIXTURE(Pair, "a monitor's answered requests hide no hang, unless the old version left as many unanswered") {
  serve(false, 100, 0);
  traffic[0].response_ms = 20;
  const char* verdict = kHangs;
  SUBCASE("the old version has answered all") {}
  SUBCASE("the old version had long polls that clients gave up") {
    totals[0].asked += 900;
    verdict = "";
  }
  change();
  for (int second = 0; second < 10; ++second) {
    serve(true, 1, 0);
    totals[1].asked += 9;
    look();
  }
  CHECK(look() == verdict);
}

TEST_CASE_FIXTURE(Pair, "in TCP mode, a probation waits for the sidecar's word on connections that stay open") {
  change();
  server(true).requests_now = 5;
  CHECK(look().empty());
  CHECK(requests.awaits_verdict());
  traffic[1].unanswered = 5;
  CHECK(look() == kHangs);
}

TEST_CASE_FIXTURE(Pair, "a scanner's 404s hide no errors") {
  serve(false, 100, 0, 80);
  change();
  serve(true, 25, 5, 20);
  CHECK(look() == kFails);
}

TEST_CASE_FIXTURE(Pair, "a probation notices each way in which a task can die, but not the crashes before the change") {
  admin::Member& member = cluster.members[1];
  member.tags.emplace_back("shoal_crashes", "1");
  change();
  CHECK(look().empty());
  std::string expected = "has failed: its worker has crashed";
  SUBCASE("a restart") { member.tags.back().second = "2"; }
  SUBCASE("an exit") {
    member.tags.emplace_back("shoal_failure", "exited with status 3 @1");
    expected = "has failed: its worker exited with status 3";
  }
  SUBCASE("a key that has vanished from etcd") {
    cluster.members.clear();
    cluster.sidecars[0].servers.pop_back();
    expected = "has disappeared from the cluster";
  }
  CHECK(look() == expected);
}

TEST_CASE_FIXTURE(Pair, "a change is not blamed for earlier crashes that gossip reports late") {
  change();
  changed["new"] = 2;
  admin::TagPairs& tags = cluster.members[1].tags;
  tags.emplace_back("shoal_crashes", "2");
  CHECK(look().empty());
  tags.back().second = "3";
  CHECK(look() == "has failed: its worker has crashed");
}

TEST_CASE_FIXTURE(Pair, "a probation does not take a silent sidecar for the end of a task") {
  cluster.members.clear();
  change();
  cluster.sidecars[0] = {"proxy", "it does not answer", {}, 0, {}};
  CHECK(look().empty());
}

TEST_CASE_FIXTURE(Pair,
                  "a probation notices a task that stays unhealthy, unless that has an operator or a common cause") {
  change();
  server(true).state = admin::ServerState::kOut;
  const char* expected = "";
  SUBCASE("alone") { expected = "is no longer healthy"; }
  SUBCASE("drained") { server(true).by_hand = true; }
  SUBCASE("together") { server(false).state = admin::ServerState::kOut; }
  CHECK(look().empty());
  CHECK(look(LifeWatch::kUnhealthyTime) == expected);
}

}  // namespace shoal::cli::probation_test
