#include "task/before_run.h"

#include <doctest/doctest.h>

#include "supervisor_trace.h"

namespace shoal::task::before_run_test {
namespace {

constexpr Instant kBegin{};

struct Running {
  Running() { run.start(kBegin, 10min); }
  BeforeRun run{25s};
};

}  // namespace

TEST_CASE_FIXTURE(Running, "worker.before is over when its process group is gone") {
  CHECK(run.on_exit(kBegin + 1s, {false, 0}) == kKill);
  CHECK(run.stop(kBegin + 1s) == 0);
  CHECK_FALSE(run.is_over());
  run.on_gone();
  CHECK((run.is_over() && run.has_succeeded() && run.next_deadline() == kNever));

  run.start(kBegin + 1min, 10min);
  CHECK(run.on_exit(kBegin + 2min, {false, 3}) == kKill);
  CHECK_FALSE(run.has_succeeded());
}

TEST_CASE_FIXTURE(Running, "worker.before gets SIGTERM at its limit, and its group has the whole grace") {
  CHECK(run.on_deadline(kBegin + 10min - 1ms) == 0);
  CHECK(run.on_deadline(kBegin + 10min) == kTerm);
  CHECK(run.on_exit(kBegin + 10min, {false, 0}) == 0);
  CHECK(run.stop(kBegin + 10min + 1s) == 0);
  CHECK(run.on_deadline(kBegin + 10min + 25s) == kKill);
  CHECK(run.on_deadline(run.next_deadline()) == 0);
  CHECK((run.is_over() && !run.has_succeeded() && run.end() == BeforeRun::End::kTimedOut));
}

TEST_CASE_FIXTURE(Running, "a stop tells worker.before once") {
  CHECK(run.stop(kBegin + 1s) == kTerm);
  CHECK(run.stop(kBegin + 2s) == 0);
  CHECK(run.next_deadline() == kBegin + 26s);
  CHECK(run.end() == BeforeRun::End::kStopped);
}

TEST_CASE("a task whose first worker.before has failed leaves, and exits with its code") {
  Trace t;
  t.supervisor.cancel_start(t.now, 3, t.out);
  t.drain();
  CHECK(t.left().take() == "close, leave, exit 3");
  CHECK_FALSE(t.has_note(Note::Kind::kUnexpected));
}

TEST_CASE("a worker is restarted while worker.before runs, whatever the policy says") {
  Trace t = serving();
  t.supervisor.set_always_restarts(true);
  t.exited(1).after(100ms).started(2).ready(2);
  CHECK(t.supervisor.is_serving());
  t.supervisor.set_always_restarts(false);
  CHECK(t.exited(1, 2).supervisor.is_stopping());
}

}  // namespace shoal::task::before_run_test
