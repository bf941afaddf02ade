#include "task/drain.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <utility>

#include "supervisor_trace.h"

namespace shoal::task::drain_test {
namespace {

using Phase = Drain::Phase;
using Outcome = Drain::Outcome;

using Witnesses = Drain::Witnesses;

constexpr Witnesses kAllAgree{.sidecars_aside = true, .etcd_aside = true, .etcd_left = true};
constexpr Witnesses kEtcdWaits{.sidecars_aside = true, .uses_etcd = true};
constexpr Witnesses kOneSilent{.sidecar_silent = true, .etcd_aside = true};
constexpr Witnesses kOneLost{.sidecars_aside = true, .sidecar_lost = true, .etcd_aside = true};

constexpr Drain::Traffic kNobody{};
constexpr Drain::Traffic kIdle{.has_connection = true};
constexpr Drain::Traffic kShort{.requests = 1, .has_connection = true};
constexpr Drain::Traffic kLong{.requests = 1, .has_long_request = true, .has_connection = true};

struct Run {
  explicit Run(Phase phase) { enter(phase); }
  void enter(Phase phase) { drain.set_phase(now, phase); }

  /// Advances the clock by up to `time`, and reports `traffic` whenever the drain checks the worker's connections.
  /// Returns the drain's outcome as soon as it has one, or nullopt if the time runs out.
  std::optional<Outcome> pass(Duration time, const Witnesses& witnesses, const Drain::Traffic& traffic = kIdle) {
    for (const Instant end = now + time;;) {
      if (const auto verdict = drain.poll(now, witnesses)) return verdict;
      now = std::max(now, earlier(end, drain.next_port_check()));
      if (now < drain.next_port_check()) return drain.poll(now, witnesses);
      drain.on_port_check(now, traffic);
    }
  }

  Instant now{};
  Drain drain;
};

}  // namespace

TEST_CASE("outside a drain there is no verdict, no check and no block") {
  for (const Phase phase : {Phase::kNone, Phase::kWithdrawn}) {
    Run run(phase);
    run.drain.on_sidecars_drained(true);
    CHECK_FALSE(run.pass(1min, kOneLost));
    CHECK(run.drain.next_port_check() == kNever);
    CHECK_FALSE(run.drain.blocks_connections());
  }
}

TEST_CASE("the task is aside when both the sidecars and etcd say so, once") {
  Run run(Phase::kStepAside);
  CHECK_FALSE(run.pass(1s, {.sidecars_aside = true}));
  CHECK_FALSE(run.pass(1s, {.etcd_aside = true}));
  CHECK(run.pass(0s, kAllAgree) == Outcome::kAside);
  run.enter(Phase::kStepAside);
  CHECK_FALSE(run.pass(1s, kAllAgree));
}

TEST_CASE("the task is drained at once when the sidecars, etcd and its connections say so, in any order") {
  for (const Phase phase : {Phase::kWithdraw, Phase::kDepart, Phase::kLeaveFirst}) {
    CAPTURE(phase);
    Run etcd_first(phase);
    CHECK_FALSE(etcd_first.pass(1s, kAllAgree));
    etcd_first.drain.on_sidecars_drained(true);
    CHECK(etcd_first.pass(0s, kAllAgree) == Outcome::kDrained);
    CHECK_FALSE(etcd_first.pass(0s, kAllAgree));

    Run sidecars_first(phase);
    sidecars_first.drain.on_sidecars_drained(true);
    CHECK_FALSE(sidecars_first.pass(1s, kEtcdWaits));
    CHECK_FALSE(sidecars_first.pass(1min, kAllAgree, kLong));
    CHECK(sidecars_first.pass(25ms, kAllAgree) == Outcome::kDrained);
  }
}

TEST_CASE("a check from before the senders stopped does not count") {
  Run run(Phase::kDepart);
  run.drain.on_port_check(run.now += 100ms, kNobody);
  run.drain.on_sidecars_drained(true);
  CHECK_FALSE(run.drain.poll(run.now, kAllAgree));
  CHECK(run.drain.next_port_check() == run.now);
}

TEST_CASE("a sidecar that comes after the others' result is waited for") {
  Run run(Phase::kDepart);
  run.drain.on_sidecars_drained(true);
  CHECK_FALSE(run.pass(3s, kOneLost, kLong));
  CHECK_FALSE(run.pass(1s, {.sidecar_awaited = true, .etcd_aside = true}));
  CHECK(run.drain.blocks_connections());
  CHECK(run.pass(0s, kAllAgree) == Outcome::kDrained);
}

TEST_CASE("the sidecars' result counts for its own departure only") {
  Run run(Phase::kWithdraw);
  run.drain.on_sidecars_drained(true);
  CHECK_FALSE(run.pass(1s, kEtcdWaits));
  SUBCASE("not for the next withdrawal") {
    run.enter(Phase::kNone);
    run.enter(Phase::kWithdraw);
    CHECK_FALSE(run.pass(1s, kAllAgree));
  }
  SUBCASE("for the next worker of the same withdrawal") {
    run.enter(Phase::kWithdrawn);
    run.enter(Phase::kWithdraw);
    CHECK(run.pass(0s, kAllAgree) == Outcome::kDrained);
  }
  SUBCASE("not for a stop, but from there on into its leave") {
    run.enter(Phase::kDepart);
    CHECK_FALSE(run.pass(1s, kAllAgree));
    run.drain.on_sidecars_drained(true);
    run.enter(Phase::kLeaveFirst);
    CHECK(run.pass(0s, kAllAgree) == Outcome::kDrained);
  }
}

TEST_CASE("in a stop, a sidecar that cannot confirm gets the leave without waiting for etcd") {
  Run run(Phase::kDepart);
  run.drain.on_sidecars_drained(false);
  CHECK(run.pass(0s, kEtcdWaits) == Outcome::kUnconfirmed);
  run.enter(Phase::kLeaveFirst);
  CHECK_FALSE(run.pass(1min, kAllAgree));
}

TEST_CASE("in a withdrawal, a sidecar that cannot confirm ends neither the wait for etcd nor that for requests") {
  Run run(Phase::kWithdraw);
  run.drain.on_sidecars_drained(false);
  CHECK_FALSE(run.pass(1s, kEtcdWaits));
  CHECK_FALSE(run.pass(1min, kAllAgree, kLong));
  CHECK(run.drain.criteria(run.now).from_others == Evidence::kLikely);
  CHECK(run.pass(25ms, kAllAgree) == Outcome::kUnconfirmed);
}

TEST_CASE("idle ports count only while etcd has had its time and no sidecar is silent") {
  for (const Witnesses& objection : {kEtcdWaits, kOneSilent}) {
    Run run(Phase::kLeaveFirst);
    CHECK_FALSE(run.pass(5s, objection, kNobody));
    CHECK_FALSE(run.pass(1900ms, kAllAgree, kNobody));
    CHECK(run.pass(200ms, kAllAgree, kNobody) == Outcome::kPortsIdle);
  }
}

TEST_CASE("after the leave, two seconds without a connection end the drain") {
  Run run(Phase::kLeaveFirst);
  CHECK_FALSE(run.pass(2s, kAllAgree, kNobody));
  SUBCASE("at the next check") { CHECK(run.pass(100ms, kAllAgree, kNobody) == Outcome::kPortsIdle); }
  SUBCASE("a connection restarts the count") {
    CHECK_FALSE(run.pass(100ms, kAllAgree, kIdle));
    CHECK_FALSE(run.pass(2s, kAllAgree, kNobody));
    CHECK(run.pass(100ms, kAllAgree, kNobody) == Outcome::kPortsIdle);
  }
  SUBCASE("a check that is not due does not count") {
    run.drain.on_port_check(run.now + 99ms, kNobody);
    CHECK_FALSE(run.drain.poll(run.now + 100ms, kAllAgree));
  }
  SUBCASE("the checks end with the phase") {
    run.enter(Phase::kNone);
    CHECK(run.drain.next_port_check() == kNever);
  }
}

TEST_CASE("the less the sidecars can confirm, the less it takes for a connection to count") {
  const auto criteria = [](const Witnesses& witnesses, Duration after = 0s) {
    Run run(Phase::kDepart);
    run.drain.on_sidecars_drained(true);
    CHECK_FALSE(run.pass(after, witnesses, kLong));
    const Drain::Criteria it = run.drain.criteria(run.now);
    return std::pair(it.from_live_sidecars, it.from_others);
  };
  CHECK(criteria(kAllAgree) == std::pair(Evidence::kClear, Evidence::kClear));
  CHECK(criteria(kEtcdWaits) == std::pair(Evidence::kLikely, Evidence::kLikely));
  CHECK(criteria({.sidecar_unsure = true}) == std::pair(Evidence::kClear, Evidence::kOpen));
  CHECK(criteria(kOneLost, 5999ms) == std::pair(Evidence::kClear, Evidence::kOpen));
  CHECK(criteria(kOneLost, 6s) == std::pair(Evidence::kClear, Evidence::kLikely));
}

TEST_CASE("new connections are blocked while a sidecar does not act, from two seconds on") {
  Run run(Phase::kDepart);
  CHECK_FALSE(run.pass(1900ms, kOneSilent));
  CHECK_FALSE(run.drain.blocks_connections());
  CHECK_FALSE(run.pass(100ms, kOneSilent));
  CHECK(run.drain.blocks_connections());
  SUBCASE("until it does") { CHECK_FALSE(run.pass(0s, kAllAgree)); }
  SUBCASE("until the drain is over") { run.enter(Phase::kNone); }
  CHECK_FALSE(run.drain.blocks_connections());
}

TEST_CASE("for a lost sidecar they are blocked when the others have stopped sending, before the last check") {
  Run run(Phase::kDepart);
  CHECK_FALSE(run.pass(1s, kOneLost));
  CHECK_FALSE(run.drain.blocks_connections());
  run.drain.on_sidecars_drained(true);
  CHECK_FALSE(run.drain.poll(run.now, kOneLost));
  CHECK(run.drain.blocks_connections());
  CHECK(run.pass(0s, kOneLost) == Outcome::kDrained);
}

TEST_CASE("a withdrawal does not wait for a silent sidecar once nobody is or can get connected") {
  Run run(Phase::kWithdraw);
  CHECK_FALSE(run.pass(7900ms, kOneSilent, kNobody));
  SUBCASE("then") { CHECK(run.pass(100ms, kOneSilent, kNobody) == Outcome::kUnconfirmed); }
  SUBCASE("not with a connection") { CHECK_FALSE(run.pass(1min, kOneSilent, kIdle)); }
  SUBCASE("not without the block") {
    run.drain.on_block_failed();
    CHECK_FALSE(run.pass(1min, kOneSilent, kNobody));
  }
}

TEST_CASE("in rotation a gap between requests is waited for, and not for long where all of them are short") {
  Run run(Phase::kInRotation);
  CHECK_FALSE(run.pass(1min, {}, kLong));
  CHECK(run.drain.criteria(run.now).from_others == Evidence::kCurrent);
  CHECK_FALSE(run.drain.blocks_connections());
  CHECK_FALSE(run.pass(2s, {}, kShort));
  SUBCASE("a gap") { CHECK(run.pass(25ms, {}) == Outcome::kDrained); }
  SUBCASE("none") { CHECK(run.pass(25ms, {}, kShort) == Outcome::kStillBusy); }
  SUBCASE("out of rotation after all") { CHECK(run.pass(0s, kAllAgree, kLong) == Outcome::kAside); }
}

TEST_CASE("short requests that keep coming end a withdrawal after five seconds, and never a stop") {
  for (const Phase phase : {Phase::kWithdraw, Phase::kDepart}) {
    Run run(phase);
    run.drain.on_sidecars_drained(true);
    CHECK_FALSE(run.pass(4900ms, kAllAgree, kShort));
    CHECK((run.pass(100ms, kAllAgree, kShort) == Outcome::kStillBusy) == (phase == Phase::kWithdraw));
  }
}

TEST_CASE("a stop drops new connections when requests keep coming after the readers of etcd have had their time") {
  constexpr Witnesses kEtcdAside{
      .sidecars_aside = true, .uses_etcd = true, .etcd_says_draining = true, .etcd_aside = true};
  constexpr Drain::Traffic kFresh{
      .requests = 1, .has_long_request = true, .has_connection = true, .has_fresh_request = true};
  for (const Phase phase : {Phase::kDepart, Phase::kWithdraw}) {
    CAPTURE(phase);
    Run run(phase);
    run.drain.on_sidecars_drained(true);
    CHECK_FALSE(run.pass(1s, kEtcdAside, kFresh));
    CHECK_FALSE(run.pass(3s, kEtcdAside, kLong));
    CHECK_FALSE(run.drain.blocks_connections());
    CHECK_FALSE(run.pass(100ms, kEtcdAside, kFresh));
    CHECK_FALSE(run.pass(1s, kEtcdAside, kLong));
    CHECK(run.drain.blocks_connections() == (phase == Phase::kDepart));
    // Until its health check fails, that HAProxy may send a request on any connection that it has kept.
    CHECK((run.drain.criteria(run.now).from_others == Evidence::kOpen) == (phase == Phase::kDepart));
    CHECK(run.drain.criteria(run.now + 6s).from_others == Evidence::kLikely);
    CHECK(run.pass(100ms, kEtcdAside, kIdle) == Outcome::kDrained);
  }
}

TEST_CASE("a stop with a plain etcd value drops new connections later, since the floor may hold its server") {
  constexpr Witnesses kDeleted{.sidecars_aside = true, .uses_etcd = true, .etcd_aside = true};
  constexpr Drain::Traffic kFresh{.requests = 1, .has_connection = true, .has_fresh_request = true};
  Run run(Phase::kDepart);
  run.drain.on_sidecars_drained(true);
  CHECK_FALSE(run.pass(7s, kDeleted, kFresh));
  CHECK_FALSE(run.drain.blocks_connections());
  CHECK_FALSE(run.pass(2s, kDeleted, kFresh));
  CHECK(run.drain.blocks_connections());
}

TEST_CASE("the task has left when it is out of both the cluster and etcd, once") {
  Run run(Phase::kNone);
  CHECK_FALSE(run.pass(0s, kAllAgree));
  run.drain.on_gossip_left();
  CHECK_FALSE(run.pass(0s, kEtcdWaits));
  CHECK(run.pass(0s, kAllAgree) == Outcome::kLeft);
  run.drain.on_gossip_left();
  CHECK_FALSE(run.pass(0s, kAllAgree));
}

TEST_CASE("a drain whose time runs out after the leave is noted as cut, once") {
  const auto cuts = [](const Trace& t) {
    return std::count_if(t.notes.begin(), t.notes.end(), [](Note n) { return n.kind == Note::Kind::kDrainCutShort; });
  };
  CHECK(cuts(serving().stop().all_drained(false).after(21s)) == 1);
  CHECK(cuts(serving().stop().all_drained(false).stop()) == 1);
  CHECK(cuts(serving().stop().after(21s)) == 1);
}

TEST_CASE("the supervisor names the phase") {
  Trace t = serving({.restart = Restart::kAlways});
  const auto phase = [&t] { return t.supervisor.drain_phase(); };
  CHECK(phase() == Phase::kNone);
  t.unhealthy();
  CHECK(phase() == Phase::kNone);
  t.healthy().renew().started(2).ready(2);
  CHECK(phase() == Phase::kStepAside);
  t.aside();
  CHECK(phase() == Phase::kWithdraw);
  t.all_drained();
  CHECK(phase() == Phase::kWithdrawn);
  t.exited(0).after(100ms);
  CHECK(phase() == Phase::kNone);
  t.replace();
  CHECK(phase() == Phase::kWithdraw);
  t.stop();
  CHECK(phase() == Phase::kDepart);
  t.all_drained(false);
  CHECK(phase() == Phase::kLeaveFirst);
  t.verdict(Outcome::kPortsIdle);
  CHECK(t.supervisor.state() == State::kStopping);
  CHECK(phase() == Phase::kNone);
}

TEST_CASE("an operator who asks twice for a stop does not cut the drain short") {
  Trace t = serving();
  for (int i = 0; i < 2; ++i) {
    t.supervisor.request_stop(t.now, t.out);
    t.drain();
  }
  CHECK(t.take() == "depart 20000");
}

}  // namespace shoal::task::drain_test
