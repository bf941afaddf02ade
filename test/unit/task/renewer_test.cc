// Follows single renewals step by step. test/sim/drain/renewal_test.cc mixes them with crashes and signals.
#include "task/renewer.h"

#include <doctest/doctest.h>

#include "supervisor_trace.h"

namespace shoal::task::renewer_test {
namespace {

/// The worker of generation 1 serves, and an operator has just requested a renewal.
struct Requested {
  explicit Requested(Duration probation = {}) : renewer(trace.supervisor, probation) {}

  /// Shows the supervisor's effects to the renewer, and then adds them to the trace.
  void settle() {
    renewer.observe(trace.out);
    trace.drain();
  }
  void step_after(Duration time) {
    trace.now += time;
    renewer.step(trace.now, facts, trace.out);
    settle();
  }
  void start_new_worker(RenewalWay way) {
    facts.way = way;
    step_after({});
    REQUIRE(trace.take() == "spawn of 2");
    trace.started(2);
  }
  void begin_trial(RenewalWay way) {
    start_new_worker(way);
    renewer.on_worker_ready(trace.now, 2, way == RenewalWay::kNewPort, trace.out);
    settle();
    REQUIRE(renewer.on_trial() == 2);
  }
  [[nodiscard]] RenewalProgress progress() const { return renewer.progress(ticket); }

  Trace trace = serving();
  Renewer renewer;
  Renewer::Facts facts;
  std::uint32_t ticket = renewer.request();
};

struct WithProbation : Requested {
  WithProbation() : Requested(10s) {}

  void begin_probation(RenewalWay way) {
    begin_trial(way);
    step_after(Renewer::kTrial);
    step_after({});
    REQUIRE(progress().stage == RenewalStage::kProbation);
    static_cast<void>(trace.take());
  }
};

}  // namespace

TEST_CASE_FIXTURE(Requested, "a worker with its own port is announced after its trial, and the old one stands by") {
  CHECK(progress().stage == RenewalStage::kQueued);
  begin_trial(RenewalWay::kNewPort);
  CHECK(renewer.needs_own_port(2));
  step_after(Renewer::kTrial - 1ms);
  CHECK(trace.take().empty());
  CHECK(progress().stage == RenewalStage::kStarting);
  step_after(1ms);
  CHECK(trace.take() == "announce");
  CHECK(progress().stage == RenewalStage::kSwitching);
  step_after({});
  step_after(Renewer::kStandBy - 1ms);
  CHECK(trace.supervisor.has_fallback());
  step_after(1ms);
  CHECK(progress().stage == RenewalStage::kDone);

  step_after(5s);
  CHECK(trace.take().empty());  // The old worker still has requests.
  facts.is_former_port_idle = true;
  step_after({});
  CHECK(trace.take() == "signal 15");
}

TEST_CASE_FIXTURE(WithProbation, "a probation counts only the time in which every HAProxy was seen") {
  SUBCASE("on a new port") { begin_probation(RenewalWay::kNewPort); }
  SUBCASE("on the same socket") { begin_probation(RenewalWay::kSameSocket); }
  facts.sight = {trace.now, false};
  step_after(20s);
  facts.sight.is_lost = true;
  step_after(1min);
  facts.sight = {};
  step_after(8s);
  CHECK(progress().stage == RenewalStage::kProbation);
  step_after(2s);
  CHECK(progress().stage > RenewalStage::kStarting);
  CHECK(progress().stage != RenewalStage::kProbation);
}

TEST_CASE_FIXTURE(WithProbation, "a sidecar that returns at the end of a probation gets time to see the worker") {
  begin_probation(RenewalWay::kNewPort);
  step_after(10s - 1ms);
  facts.sight.is_lost = true;
  step_after(1s);
  facts.sight = {};
  step_after(ProbationClock::kLeastAfterGap - 1ms);
  CHECK(trace.supervisor.has_fallback());
  step_after(1ms);
  CHECK(progress().stage == RenewalStage::kDone);
}

TEST_CASE_FIXTURE(WithProbation, "a probation does not wait for a sidecar forever") {
  begin_probation(RenewalWay::kNewPort);
  facts.sight.is_lost = true;
  step_after(ProbationClock::kDelayMost);
  CHECK_FALSE(progress().is_over());
  step_after(10s);
  CHECK(progress().is_over());
}

TEST_CASE_FIXTURE(WithProbation, "a rejected worker keeps running while some HAProxy may have no other") {
  begin_probation(RenewalWay::kNewPort);
  facts.fails_requests = true;
  step_after(1s);
  REQUIRE(trace.take() == "announce");
  facts.is_former_needed = facts.is_former_port_idle = true;
  step_after(5min);
  CHECK(trace.take().empty());
  CHECK(trace.supervisor.next_deadline() > trace.now);
  facts.is_former_needed = false;
  step_after({});
  CHECK(trace.take().ends_with(" of 2"));
}

TEST_CASE_FIXTURE(Requested, "the old worker serves again if a HAProxy does not move to the new port in time") {
  begin_trial(RenewalWay::kNewPort);
  facts.move = Renewer::Check::kPending;
  step_after(Renewer::kTrial);
  step_after(Renewer::kMoveMost - 1ms);
  CHECK_FALSE(progress().is_over());
  step_after(1ms);
  CHECK(progress().fault == RenewalFault::kNotInRotation);
  CHECK(progress().old_serves);
  CHECK(trace.supervisor.generation() == 1);
}

TEST_CASE_FIXTURE(Requested, "a worker that fails its health check on trial is stopped, and never announced") {
  begin_trial(RenewalWay::kSameSocket);
  facts.health = Renewer::Check::kPending;
  step_after(10s);
  CHECK_FALSE(progress().is_over());
  facts.health = Renewer::Check::kFailed;
  step_after({});
  CHECK(progress().fault == RenewalFault::kUnhealthy);
  CHECK(progress().old_serves);
  CHECK(trace.take().ends_with(" of 2"));
  CHECK(trace.supervisor.is_serving());
}

TEST_CASE_FIXTURE(Requested, "a new worker's exit is the outcome, which is handed out once") {
  start_new_worker(RenewalWay::kSameSocket);
  renewer.on_worker_exit(trace.now, 2, {false, 3}, trace.out);
  settle();
  const RenewalProgress outcome = renewer.take_outcome().value_or(RenewalProgress());
  CHECK(outcome.fault == RenewalFault::kExited);
  CHECK(outcome.number == 3);
  CHECK(outcome.old_serves);
  CHECK_FALSE(renewer.take_outcome().has_value());
  CHECK_FALSE(renewer.is_renewing());
}

TEST_CASE_FIXTURE(Requested, "a renewal that stops first starts no worker beside the old one") {
  facts.way = RenewalWay::kStopFirst;
  step_after({});
  CHECK(trace.newest == 1);
  CHECK(progress().stage == RenewalStage::kStoppingOld);
  CHECK(renewer.is_between_workers());
}

TEST_CASE_FIXTURE(Requested, "a request can be withdrawn until its renewal touches the worker") {
  facts.way = RenewalWay::kStopFirst;
  CHECK_FALSE(renewer.withdraw(ticket + 1));
  CHECK(renewer.withdraw(ticket));
  step_after({});
  CHECK_FALSE(renewer.is_renewing());
  CHECK(renewer.request() == ticket);
  CHECK(renewer.request() == ticket);
  CHECK(renewer.withdraw(ticket));
  step_after({});
  CHECK(progress().stage == RenewalStage::kStoppingOld);
  CHECK_FALSE(renewer.withdraw(ticket));
}

TEST_CASE_FIXTURE(Requested, "the task's stop ends a renewal that has not begun") {
  trace.supervisor.request_stop(trace.now, trace.out);
  settle();
  CHECK(progress().fault == RenewalFault::kTaskStops);
}

TEST_CASE_FIXTURE(WithProbation, "the old worker stands by for the probation, even if a sidecar goes away meanwhile") {
  begin_probation(RenewalWay::kNewPort);
  step_after(2s);
  facts.move = Renewer::Check::kPending;
  step_after(8s - 1ms);
  CHECK(trace.supervisor.has_fallback());
  step_after(1ms);
  CHECK(progress().stage == RenewalStage::kDone);
}

TEST_CASE_FIXTURE(WithProbation, "the old worker takes over from one that fails its requests") {
  SUBCASE("on a new port") { begin_probation(RenewalWay::kNewPort); }
  SUBCASE("on the same socket") { begin_probation(RenewalWay::kSameSocket); }
  facts.fails_requests = true;
  step_after(5s);
  CHECK(progress().fault == RenewalFault::kFailsRequests);
  CHECK(progress().old_serves);
  CHECK(trace.supervisor.generation() == 1);
}

TEST_CASE_FIXTURE(WithProbation, "a command can undo only its own renewal, and only while the old worker runs") {
  begin_probation(RenewalWay::kNewPort);
  renewer.undo(trace.now, ticket + 1, trace.out);
  CHECK_FALSE(progress().is_over());
  SUBCASE("it runs") {
    renewer.undo(trace.now, ticket, trace.out);
    CHECK(progress().fault == RenewalFault::kUndone);
  }
  SUBCASE("it has crashed") {
    renewer.on_worker_exit(trace.now, 1, {false, 3}, trace.out);
    settle();
    renewer.undo(trace.now, ticket, trace.out);
    step_after(10s);
    CHECK(progress().stage == RenewalStage::kDone);
  }
}

TEST_CASE_FIXTURE(WithProbation, "on a shared socket a failed health check stops the new worker, not the task") {
  begin_probation(RenewalWay::kSameSocket);
  CHECK(renewer.on_unhealthy(trace.now, trace.out));
  settle();
  CHECK(trace.take() == "signal 15 of 2");
  CHECK(trace.supervisor.is_serving());
  CHECK_FALSE(renewer.on_unhealthy(trace.now, trace.out));
}

}  // namespace shoal::task::renewer_test
