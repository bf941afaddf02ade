#include "cli/judge/change_judge.h"

#include <doctest/doctest.h>

namespace shoal::cli::change_judge_test {
namespace {

using Kind = Casualty::Kind;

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
      server.traffic = admin::Traffic{.window_ms = 10000, .response_ms = {}, .past_requests = {}, .past_failures = {}};
    }
  }

  admin::Server& server(bool is_new) { return cluster.sidecars[0].servers[is_new ? 1 : 0]; }
  void serve(bool is_new, std::uint32_t requests, std::uint32_t errors) {
    admin::Traffic traffic = server(is_new).traffic.value_or(admin::Traffic());
    traffic.requests += requests;
    traffic.errors += errors;
    server(is_new).traffic = traffic;
  }
  void change() {
    look();
    judge.watch("new");
  }
  /// Returns what has gone wrong with the new task, or "" if nothing has.
  std::string look(Duration later = 1s) {
    judge.on_snapshot(now += later, cluster);
    return judge.casualty().value_or(Casualty()).what;
  }

  ClusterSnapshot cluster;
  ChangeJudge judge;
  Instant now{};
};

}  // namespace

TEST_CASE("the judge passes a task without traffic, and one with a few stray errors") {
  Pair pair;
  pair.change();
  CHECK(pair.look(1min).empty());
  pair.serve(true, 2, 2);
  CHECK(pair.look().empty());
  CHECK((pair.judge.awaits_answer() && !pair.judge.has_seen_requests("new")));
  pair.serve(true, 100, 40);
  CHECK(pair.look().empty());
  CHECK((!pair.judge.awaits_answer() && pair.judge.has_seen_requests("new")));
}

TEST_CASE("the judge notices failed requests behind the good ones that the former worker has left in the window") {
  Pair pair;
  pair.serve(true, 5000, 0);
  pair.change();
  pair.serve(true, 3, 3);
  CHECK(pair.look() == "fails most of its requests");
  pair.serve(true, 5000, 0);
  CHECK(pair.look() == "fails most of its requests");
  pair.judge.begin_again();
  CHECK(pair.look().empty());
}

TEST_CASE("the judge keeps its verdict open while the latest requests fail, until they recover or go on for 10 s") {
  Pair pair;
  pair.change();
  pair.serve(true, 500, 0);
  pair.look();
  CHECK_FALSE(pair.judge.awaits_answer());
  for (int second = 0; second < 10; ++second) {
    pair.serve(true, 3, 3);
    CHECK(pair.look().empty());
    CHECK(pair.judge.awaits_answer());
  }
  SUBCASE("they go on") {
    pair.serve(true, 3, 3);
    CHECK(pair.look() == "fails most of its requests");
  }
  SUBCASE("they recover") {
    for (int second = 0; second < 10; ++second) {
      pair.serve(true, 3, 0);
      CHECK(pair.look().empty());
    }
    CHECK_FALSE(pair.judge.awaits_answer());
  }
}

TEST_CASE("the judge does not count the errors that the old version had too") {
  Pair pair;
  pair.serve(false, 100, 45);
  pair.change();
  pair.serve(true, 100, 60);
  CHECK(pair.look().empty());
  pair.serve(true, 100, 100);
  CHECK(pair.look() == "fails most of its requests");
}

TEST_CASE("the judge blames a change that fails what a mostly failing old version has served") {
  for (const std::uint32_t errors : {7U, 10U}) {
    Pair pair;
    for (int i = 0; i < 10; ++i) {
      pair.serve(false, 10, 7);
      pair.look();
    }
    pair.change();
    pair.serve(true, 10, errors);
    CHECK(pair.look().empty());
    CHECK(pair.judge.suspects_a_task() == (errors == 10));
    pair.serve(true, 50, 5 * errors);
    CHECK(pair.look().empty() == (errors == 7));
  }
}

TEST_CASE("the judge does not blame a change for an outage that has just begun for the old version") {
  Pair pair;
  pair.serve(false, 5000, 0);
  pair.look();
  pair.serve(false, 30, 30);
  pair.change();
  pair.serve(true, 100, 100);
  CHECK(pair.look().empty());
}

TEST_CASE("the judge blames a switch for common errors, unless they began before it or well after it") {
  Pair pair;
  const char* verdict = "";
  pair.serve(false, 100, 0);
  pair.change();
  SUBCASE("they begin with the switch") {
    verdict = "fails most of its requests";
    pair.judge.on_switch(pair.now);
    pair.serve(true, 5, 0);
    pair.look();
  }
  SUBCASE("they begin before it") {
    pair.serve(false, 30, 30);
    pair.look();
    pair.judge.on_switch(pair.now);
  }
  SUBCASE("they begin after the new task has served") {
    pair.judge.on_switch(pair.now);
    pair.serve(true, 20, 0);
    pair.look(4s);
  }
  pair.serve(false, 100, 100);
  pair.serve(true, 100, 100);
  CHECK(pair.look() == verdict);
}

TEST_CASE("the judge notices a task that hangs, unless the old version hangs too") {
  for (const bool is_common : {false, true}) {
    Pair pair;
    pair.change();
    admin::Traffic hung;
    hung.unanswered = 20;
    pair.server(true).traffic = hung;
    if (is_common) pair.server(false).traffic = hung;
    CHECK(pair.look() == (is_common ? "" : "accepts requests and answers none"));
  }
}

TEST_CASE("the judge notices a task that answers only with 4xx, unless the old version got such requests too") {
  for (const std::uint32_t old_refusals : {10U, 80U}) {
    Pair pair;
    pair.server(false).traffic = {.window_ms = 10'000, .requests = 100, .status_4xx = old_refusals};
    pair.change();
    pair.server(true).traffic = {.requests = 15, .status_4xx = 15};
    CHECK(pair.look().empty());
    pair.server(true).traffic = {.requests = 40, .status_4xx = 39};
    CHECK(pair.look().empty() == (old_refusals == 80));
  }
}

TEST_CASE("the judge notices a task that falls silent, unless the old version was slow or had long polls") {
  Pair pair;
  pair.serve(false, 100, 0);
  admin::Traffic old = pair.server(false).traffic.value_or(admin::Traffic());
  const char* verdict = "";
  SUBCASE("the old version is prompt") { verdict = "accepts requests and answers none"; }
  SUBCASE("the old version is slow") { old.response_ms = 5000; }
  SUBCASE("the old version has long polls") { old.waiting = 30; }
  pair.server(false).traffic = old;
  pair.change();
  pair.serve(true, 10, 0);
  CHECK(pair.look().empty());
  CHECK_FALSE(pair.judge.awaits_answer());
  admin::Traffic silent = pair.server(true).traffic.value_or(admin::Traffic());
  silent.waiting = 6;
  pair.server(true).traffic = silent;
  for (int second = 0; second < 8; ++second) CHECK(pair.look().empty());
  CHECK(pair.judge.awaits_answer());
  CHECK(pair.look() == verdict);
}

TEST_CASE("the judge notices each way in which a task can die, but not the crashes before the change") {
  Pair pair;
  admin::Member& member = pair.cluster.members[1];
  member.tags.emplace_back("shoal_crashes", "1");
  pair.change();
  CHECK(pair.look().empty());
  Kind expected = Kind::kCrashed;
  SUBCASE("a restart") { member.tags.back().second = "2"; }
  SUBCASE("an exit") { member.tags.emplace_back("shoal_failure", "exited with status 3 @1"); }
  SUBCASE("a key that has vanished from etcd") {
    pair.cluster.members.clear();
    pair.cluster.sidecars[0].servers.pop_back();
    expected = Kind::kEnded;
  }
  CHECK(!pair.look().empty());
  CHECK(pair.judge.casualty().value_or(Casualty{Kind::kUnhealthy, {}, {}}).kind == expected);
}

TEST_CASE("the judge does not blame a change for earlier crashes that gossip reports late") {
  Pair pair;
  pair.change();
  pair.judge.excuse_crashes("new", 2);
  admin::TagPairs& tags = pair.cluster.members[1].tags;
  tags.emplace_back("shoal_crashes", "2");
  CHECK(pair.look().empty());
  tags.back().second = "3";
  CHECK(pair.look() == "has failed: its worker has crashed");
}

TEST_CASE("the judge does not take a silent sidecar for the end of a task") {
  Pair pair;
  pair.cluster.members.clear();
  pair.change();
  pair.cluster.sidecars[0] = {"proxy", "it does not answer", {}, 0, {}};
  CHECK(pair.look().empty());
}

TEST_CASE("the judge notices a task that stays unhealthy, unless an operator or a common failure is the cause") {
  Pair pair;
  pair.change();
  pair.server(true).state = admin::ServerState::kOut;
  const char* expected = "";
  SUBCASE("alone") { expected = "is no longer healthy"; }
  SUBCASE("drained") { pair.server(true).by_hand = true; }
  SUBCASE("together") { pair.server(false).state = admin::ServerState::kOut; }
  CHECK(pair.look().empty());
  CHECK(pair.look(ChangeJudge::kUnhealthyTime) == expected);
}

}  // namespace shoal::cli::change_judge_test
