#include "sidecar/rotation/ejector.h"

#include <doctest/doctest.h>

#include <map>

#include "parts.h"

namespace ejector_test {

using namespace shoal;
using namespace shoal::sidecar;

struct Ejecting : DecidingParts {
  Ejecting() {
    options.eject.by_default = true;
    for (std::uint32_t host = 1; host <= 4; ++host)
      table.stats_of(table[rows.emplace_back(add_serving(host))])->traffic.on_added(now);
  }
  /// Simulates traffic for `time`. Every 200 ms, each server that is not ejected gets two requests. `fates` has one
  /// letter per server, which gives the outcome of these requests:
  ///   g  Both succeed.
  ///   f  Both fail.
  ///   b  One succeeds and one fails.
  ///   h  Both hang.
  ///   s  Both succeed after one second.
  ///   a  The clients abort both.
  ///   c  Both succeed, but three extra requests fail. These come from a client with a sticky session.
  ///   -  The server gets no requests.
  void run(std::string_view fates, Duration time) {
    for (const Instant end = now + time; now < end;) {
      now += 200ms;
      for (const std::uint32_t row : rows) {
        haproxy::CountRow& counts = counters[row];
        const char fate = is_ejected(row) ? '-' : fates[row];
        count(fate, counts);
        table[row].stats->traffic.on_counters(now, counts);
      }
      rotation.on_counters(now, rows);
      decide_all();
    }
  }
  void count(char fate, haproxy::CountRow& counts) const {
    haproxy::Totals& totals = counts.totals;
    counts.is_http = true;
    if (fate == '-') return;
    const std::uint64_t time_ms = counts.response_ms * totals.heads() + (fate == 's' ? 2000 : 0);
    totals.started += fate == 'c' ? 5 : 2;
    totals.balanced += are_all_bound ? 0 : 2;
    totals.status_5xx += fate == 'c' ? 3 : fate == 'f' ? 2 : fate == 'b' ? 1 : 0;
    totals.client_aborts += fate == 'a' ? 2 : 0;
    counts.in_flight += fate == 'h' ? 2 : 0;
    totals.answered = totals.started - totals.status_5xx - counts.in_flight;
    counts.response_ms = static_cast<std::uint32_t>(time_ms / std::max<std::uint64_t>(totals.heads(), 1));
  }
  [[nodiscard]] bool is_ejected(std::uint32_t row) const { return table[row].ejection.is_active(); }

  bool are_all_bound = false;
  std::vector<std::uint32_t> rows;
  std::map<std::uint32_t, haproxy::CountRow> counters;
};

TEST_CASE_FIXTURE(Ejecting, "A failing server is out for a pause, and then wanted in rotation again") {
  run("gggg", 5s);
  run("gfgg", 600ms);
  CHECK(goal(1) == Goal::kOut);
  CHECK(goal(0) == Goal::kInRotation);
  CHECK(ejection_reason(table[1].ejection) == "it failed 6 of 6 requests, its peers 0 of 18");
  run("gggg", 13s);
  CHECK(goal(1) == Goal::kInRotation);
  CHECK(logged(EventKind::kEjectionEnded) == 1);
  CHECK(rotation.ejector().ejections(table[1].backend_number) == 1);
}

TEST_CASE_FIXTURE(Ejecting, "Ejections double for a server that fails alone, and not at the edges of a shared outage") {
  std::string_view before = "gggg";
  std::string_view after = "gggg";
  SUBCASE("it fails alone") {}
  SUBCASE("it is the first to fail") { after = "ffff"; }
  SUBCASE("it is the last to recover") { before = "ffff"; }
  for (int round = 0; round < 3; ++round) {
    out.events.clear();
    run("gggg", 45s);
    run(before, 4s);
    run("gfgg", 4s);
    REQUIRE(is_ejected(1));
    run(after, 4s);
  }
  CHECK(table[1].ejection.level(now) == (before == after ? 3 : 1));
}

TEST_CASE_FIXTURE(Ejecting, "An operator ends an ejection, and the next one is as short as a first") {
  run("gggg", 5s);
  run("gfgg", 45s);
  REQUIRE(table[1].ejection.level(now) == 3);
  rotation.ejector().lift(now, task_in(1));
  CHECK(goal(1) == Goal::kInRotation);
  run("gfgg", 2s);
  CHECK(is_ejected(1));
  CHECK(table[1].ejection.level(now) == 1);
}

TEST_CASE_FIXTURE(Ejecting, "An ejected server returns only once its task has answered") {
  const std::uint32_t task = table[1].task.record();
  registry[task].peer.is_shoal = registry[task].peer.is_task = true;
  registry.set_gossip_address(now, task, {registry[task].endpoint().addr, 7947});
  run("gggg", 5s);
  run("gfgg", 600ms);
  run("gggg", 13s);
  REQUIRE(logged(EventKind::kEjectionEnded) == 1);
  CHECK(goal(1) != Goal::kInRotation);
  REQUIRE(registry.endpoints()[task].is_asked());
  registry.endpoints().prove(now, task, now);
  decide_all();
  CHECK(goal(1) == Goal::kInRotation);
}

TEST_CASE_FIXTURE(Ejecting, "A stalled server is ejected beside peers that answer, and only reported without them") {
  run("gggg", 1s);
  run("hhhh", 6s);
  CHECK(logged(EventKind::kServerEjected) == 0);
  CHECK(table[0].outlier().is_stalled());
  run("hggg", 200ms);
  CHECK(ejection_reason(table[0].ejection) == "it answered none of its last 62 requests, while its peers answered");
}

TEST_CASE_FIXTURE(Ejecting, "Long polls are no stall, however many and however long") {
  for (const bool is_bound : {false, true}) {
    are_all_bound = is_bound;
    for (const unsigned polls : {4, 40, 400}) {
      run("gggg", 5s);
      haproxy::CountRow& counts = counters[0];
      counts.totals.started += counts.in_flight = polls;
      counts.totals.balanced += is_bound ? 0 : polls;
      run("-ggg", 10min);
      CHECK(!table[0].outlier().is_stalled());
      counts.totals.answered += std::exchange(counts.in_flight, 0);
    }
  }
  CHECK(logged(EventKind::kServerEjected) == 0);
}

TEST_CASE_FIXTURE(Ejecting, "Nor are those of bound clients that come one by one") {
  are_all_bound = true;
  run("gggg", 5s);
  for (int second = 0; second < 60; ++second) {
    run("hggg", 200ms);
    run("-ggg", 800ms);
  }
  CHECK(logged(EventKind::kServerEjected) == 0);
}

TEST_CASE_FIXTURE(Ejecting, "A hang is found by a few balanced requests, however slowly they come") {
  run("gggg", 5s);
  for (int round = 0; round < 6; ++round) {
    run("----", 5s);
    run("hggg", 200ms);
  }
  CHECK(is_ejected(0));
}

TEST_CASE_FIXTURE(Ejecting, "A hang is found by bound requests that keep pouring in") {
  are_all_bound = true;
  run("gggg", 5s);
  run("hggg", 4s);
  CHECK(is_ejected(0));
}

TEST_CASE_FIXTURE(Ejecting, "A hang is found by bound clients that give up and ask again") {
  are_all_bound = true;
  run("gggg", 5s);
  haproxy::CountRow& counts = counters[0];
  counts.totals.started += counts.in_flight = 3;
  for (int round = 0; round < 2; ++round) {
    run("-ggg", 5s);
    counts.totals.started += 3;
    counts.totals.client_aborts += 3;
  }
  run("-ggg", 200ms);
  CHECK(is_ejected(0));
}

TEST_CASE_FIXTURE(Ejecting, "Bound clients that end their streams do not eject their server") {
  are_all_bound = true;
  run("gggg", 5s);
  run("aggg", 1min);
  CHECK(logged(EventKind::kServerEjected) == 0);
}

TEST_CASE_FIXTURE(Ejecting, "Failures need peers that do better at the same time") {
  run("gggg", 5s);
  run("f---", 10s);
  run("ffff", 10s);
  CHECK(logged(EventKind::kServerEjected) == 0);
}

TEST_CASE_FIXTURE(Ejecting, "What a server did without peers, or without room, is not held against it later") {
  run("f---", 10s);
  run("gggg", 2s);
  run("fggg", 200ms);
  options.policy.removal_floor = 100;
  run("fggg", 10s);
  options.policy.removal_floor = 50;
  run("ffff", 10s);
  CHECK(logged(EventKind::kServerEjected) == 0);
}

TEST_CASE_FIXTURE(Ejecting, "Ejections stop at the floor, and end early when another server goes down") {
  run("gggg", 5s);
  run("fffg", 8s);
  CHECK(logged(EventKind::kServerEjected) == 2);
  haproxy::ServerRow down = shown_at(4);
  down.op_state = 0;
  table[3].observe(now, down);
  for (const std::uint32_t row : {0, 1}) table[row].observe(now, shown_at(row + 1, 1, 0));
  run("----", 1s);
  CHECK(logged(EventKind::kEjectionEnded) == 1);
}

TEST_CASE_FIXTURE(Ejecting, "A bound client's failures are not held against a server that serves the others") {
  run("gggg", 5s);
  run("cggg", 1min);
  CHECK(logged(EventKind::kServerEjected) == 0);
  run("fggg", 9s);
  CHECK(logged(EventKind::kServerEjected) == 1);
}

TEST_CASE_FIXTURE(Ejecting, "Nor are they if their requests began before the last reading") {
  run("gggg", 5s);
  haproxy::CountRow& counts = counters[0];
  counts.totals.started += counts.in_flight = 20;
  run("gggg", 200ms);
  counts.totals.status_5xx += std::exchange(counts.in_flight, 0);
  run("cggg", 2s);
  CHECK(logged(EventKind::kServerEjected) == 0);
}

TEST_CASE_FIXTURE(Ejecting, "An ejection is undone when the failures move on with bound clients") {
  are_all_bound = true;
  run("gggg", 5s);
  run("bggg", 3s);
  REQUIRE(is_ejected(0));
  run("gbgg", 4s);
  CHECK((!is_ejected(0) && !is_ejected(1)));
}

TEST_CASE_FIXTURE(Ejecting, "A server whose requests are all given up is ejected, unless its peers' are too") {
  run("aaaa", 5s);
  CHECK(logged(EventKind::kServerEjected) == 0);
  run("aggg", 3s);
  CHECK(is_ejected(0));
}

TEST_CASE_FIXTURE(Ejecting, "A slow server is named, and ejected only by its own setting") {
  run("gggg", 5s);
  run("sggg", 3s);
  CHECK(table[0].outlier().finding(now) == Outlier::kSlow);
  CHECK(!is_ejected(0));
  options.eject = {.exceptions = {}, .slow_above = 250ms, .exempt = {}};
  run("sggg", 1s);
  CHECK(is_ejected(0));
  run("ssss", 5s);
  CHECK(logged(EventKind::kServerEjected) == 1);
}

TEST_CASE_FIXTURE(Ejecting, "Where URLs are hashed, one server at most is out") {
  backends.on_configuration("# pxname,svname,iid,cookie,mode,algo,\nshoal,BACKEND,3,,http,uri,\n", report);
  run("fggg", 4s);
  run("ffgg", 4s);
  CHECK(logged(EventKind::kServerEjected) == 1);
}

TEST_CASE_FIXTURE(Ejecting, "An ejection ends with its task or the setting, and a dry run has none") {
  run("ffgg", 5s);
  REQUIRE(logged(EventKind::kServerEjected) == 2);
  set_status(1, MemberStatus::kLeft);
  CHECK(goal(0) == Goal::kAbsent);
  CHECK(!is_ejected(0));
  options.eject.exceptions.push_back(backend_named("shoal"));
  run("-fgg", 2s);
  CHECK(!is_ejected(1));
  options.eject.by_default = false;
  options.dry_run = true;
  run("-fgg", 2s);
  CHECK(!is_ejected(1));
}

}  // namespace ejector_test
