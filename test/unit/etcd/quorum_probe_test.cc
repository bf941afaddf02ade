#include "etcd/quorum_probe.h"

#include "doctest/doctest.h"
#include "support/etcd_store.h"

namespace shoal::etcd::quorum_probe_test {
namespace {

struct Probed {
  Probed() { probe.start(now); }
  void pass(Duration time) {
    for (const Instant end = now + time;; now += 100ms) {
      calls.run(now);
      probe.on_deadline(now);
      calls.run(now);
      if (now >= end) return;
    }
  }
  [[nodiscard]] Instant failed_at() const { return probe.failed_at(now); }

  Instant now = Instant{} + 1h;
  test::EtcdStore store;
  test::EtcdCalls calls{store};
  QuorumProbe probe{"/web/", calls};
};

TEST_CASE("the probe reads at its interval from its start, and finds nothing wrong with a healthy cluster") {
  Probed p;
  CHECK(QuorumProbe("/web/", p.calls).next_deadline() == kNever);
  p.pass(10s);
  CHECK(p.calls.started(Method::kRange) == 4);
  CHECK(p.failed_at() == Instant{});
}

TEST_CASE("a member without a quorum fails the probe, and the last failure is remembered") {
  Probed p;
  p.calls.lose_quorum(true);
  p.pass(900ms);
  CHECK(p.failed_at() == Instant{});
  p.pass(100ms);
  CHECK(p.failed_at() == p.now);
  p.pass(2s);
  const Instant timed_out = p.now;
  p.calls.lose_quorum(false);
  p.pass(10s);
  CHECK(p.failed_at() == timed_out);
}

TEST_CASE("a late answer and a refusal are failures of the probe") {
  Probed p;
  p.calls.freeze(true);
  p.pass(2500ms);
  p.calls.freeze(false);
  const Instant answered = p.now;
  p.pass(4s);
  CHECK(p.failed_at() == answered);
  const Instant next = p.probe.next_deadline();
  p.calls.refuse(Method::kRange, Code::kUnavailable, "etcdserver: no leader");
  p.pass(10s);
  CHECK(p.failed_at() == next);
}

TEST_CASE("the probe has one read open at most, and cancels it at its end") {
  test::EtcdStore store;
  test::EtcdCalls calls{store};
  {
    QuorumProbe probe("/web/", calls);
    probe.start(Instant{});
    for (int i = 0; i < 3; ++i) probe.on_deadline(probe.next_deadline());
    CHECK(calls.open() == 1);
  }
  CHECK(calls.open() == 0);
}

TEST_CASE("a read that the client has no room for says nothing about the cluster") {
  Probed p;
  p.calls.calls_max = 0;
  p.pass(10s);
  CHECK(p.failed_at() == Instant{});
  p.calls.calls_max = 1;
  p.pass(3s);
  CHECK(p.calls.started(Method::kRange) == 1);
}

}  // namespace
}  // namespace shoal::etcd::quorum_probe_test
