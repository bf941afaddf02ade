#include "task/drain.h"

#include <doctest/doctest.h>

#include "supervisor_trace.h"

namespace shoal::task::drain_test {
namespace {

using Phase = Drain::Phase;
using Verdict = Drain::Verdict;

constexpr Drain::Witnesses kAllAgree{
    .sidecars_aside = true, .etcd_aside = true, .etcd_drained = true, .etcd_left = true};
constexpr Drain::Witnesses kEtcdWaits{.sidecars_aside = true};

Drain in_phase(Phase phase) {
  Drain drain;
  drain.set_phase(Instant{}, phase);
  return drain;
}

/// Makes the next `count` port checks, each when it is due.
void check_ports(Drain& drain, int count, bool idle) {
  for (int i = 0; i < count; ++i) {
    REQUIRE(drain.next_port_check() != kNever);
    drain.on_port_check(drain.next_port_check(), idle);
  }
}

}  // namespace

TEST_CASE("outside a drain there is no verdict") {
  Drain drain;
  drain.on_sidecars_drained(true);
  CHECK_FALSE(drain.poll(kAllAgree));
  CHECK(drain.next_port_check() == kNever);
}

TEST_CASE("the task is aside when both the sidecars and etcd say so, once") {
  Drain drain = in_phase(Phase::kStepAside);
  CHECK_FALSE(drain.poll({.sidecars_aside = true}));
  CHECK_FALSE(drain.poll({.etcd_aside = true}));
  CHECK(drain.poll(kAllAgree) == Verdict::kAside);
  drain.set_phase(Instant{1s}, Phase::kStepAside);
  CHECK_FALSE(drain.poll(kAllAgree));
}

TEST_CASE("the task is drained when both the sidecars and etcd say so, in either order") {
  for (const Phase phase : {Phase::kWithdraw, Phase::kDepart, Phase::kLeaveFirst}) {
    CAPTURE(phase);
    Drain etcd_first = in_phase(phase);
    CHECK_FALSE(etcd_first.poll(kAllAgree));
    etcd_first.on_sidecars_drained(true);
    CHECK(etcd_first.poll(kAllAgree) == Verdict::kDrained);
    CHECK_FALSE(etcd_first.poll(kAllAgree));

    Drain sidecars_first = in_phase(phase);
    sidecars_first.on_sidecars_drained(true);
    CHECK_FALSE(sidecars_first.poll(kEtcdWaits));
    CHECK(sidecars_first.poll(kAllAgree) == Verdict::kDrained);
  }
}

TEST_CASE("the sidecars' result counts for its own departure only") {
  Drain drain = in_phase(Phase::kWithdraw);
  drain.on_sidecars_drained(true);
  CHECK_FALSE(drain.poll(kEtcdWaits));
  SUBCASE("not for the next withdrawal") {
    drain.set_phase(Instant{1s}, Phase::kNone);
    drain.set_phase(Instant{2s}, Phase::kWithdraw);
    CHECK_FALSE(drain.poll(kAllAgree));
  }
  SUBCASE("not for a stop, but from there on into its leave") {
    drain.set_phase(Instant{1s}, Phase::kDepart);
    CHECK_FALSE(drain.poll(kAllAgree));
    drain.on_sidecars_drained(true);
    drain.set_phase(Instant{2s}, Phase::kLeaveFirst);
    CHECK(drain.poll(kAllAgree) == Verdict::kDrained);
  }
}

TEST_CASE("in a stop, a sidecar that cannot confirm gets the leave without waiting for etcd") {
  Drain drain = in_phase(Phase::kDepart);
  drain.on_sidecars_drained(false);
  CHECK(drain.poll(kEtcdWaits) == Verdict::kUnconfirmed);
  drain.set_phase(Instant{1s}, Phase::kLeaveFirst);
  CHECK_FALSE(drain.poll(kAllAgree));
}

TEST_CASE("in a withdrawal, a sidecar that cannot confirm does not end the wait for etcd") {
  Drain drain = in_phase(Phase::kWithdraw);
  drain.on_sidecars_drained(false);
  CHECK_FALSE(drain.poll(kEtcdWaits));
  CHECK(drain.poll(kAllAgree) == Verdict::kUnconfirmed);
}

TEST_CASE("idle ports count only while etcd is drained and no sidecar is silent") {
  for (const Drain::Witnesses& objection : {kEtcdWaits, {.sidecar_silent = true, .etcd_drained = true}}) {
    Drain drain = in_phase(Phase::kLeaveFirst);
    check_ports(drain, 5, true);
    CHECK_FALSE(drain.poll(objection));
    check_ports(drain, 4, true);
    CHECK_FALSE(drain.poll(kAllAgree));
    check_ports(drain, 1, true);
    CHECK(drain.poll(kAllAgree) == Verdict::kPortsIdle);
  }
}

TEST_CASE("after the leave, two seconds without a connection end the drain") {
  Drain drain = in_phase(Phase::kLeaveFirst);
  CHECK(drain.next_port_check() == Instant{});
  check_ports(drain, 4, true);
  CHECK_FALSE(drain.poll(kAllAgree));
  CHECK(drain.next_port_check() == Instant{2s});
  SUBCASE("at the fifth check") {
    check_ports(drain, 1, true);
    CHECK(drain.poll(kAllAgree) == Verdict::kPortsIdle);
  }
  SUBCASE("a connection restarts the count") {
    check_ports(drain, 1, false);
    check_ports(drain, 4, true);
    CHECK_FALSE(drain.poll(kAllAgree));
    check_ports(drain, 1, true);
    CHECK(drain.poll(kAllAgree) == Verdict::kPortsIdle);
  }
  SUBCASE("a check that is not due does not count") {
    drain.on_port_check(Instant{1999ms}, true);
    CHECK_FALSE(drain.poll(kAllAgree));
  }
  SUBCASE("the checks end with the phase") {
    drain.set_phase(Instant{2s}, Phase::kNone);
    CHECK(drain.next_port_check() == kNever);
  }
}

TEST_CASE("the task has left when it is out of both the cluster and etcd, once") {
  Drain drain;
  CHECK_FALSE(drain.poll(kAllAgree));
  drain.on_gossip_left();
  CHECK_FALSE(drain.poll(kEtcdWaits));
  CHECK(drain.poll(kAllAgree) == Verdict::kLeft);
  drain.on_gossip_left();
  CHECK_FALSE(drain.poll(kAllAgree));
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
  t.all_drained().exited(0).after(100ms);
  CHECK(phase() == Phase::kNone);
  t.replace();
  CHECK(phase() == Phase::kWithdraw);
  t.stop();
  CHECK(phase() == Phase::kDepart);
  t.all_drained(false);
  CHECK(phase() == Phase::kLeaveFirst);
  t.verdict(Verdict::kPortsIdle);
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
