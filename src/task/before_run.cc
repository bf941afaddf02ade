#include "task/before_run.h"

namespace shoal::task {

void BeforeRun::start(Instant now, Duration limit) {
  SHOAL_ASSERT(is_over());
  state_ = State::kRuns;
  end_ = End::kByItself;
  deadline_ = now + limit;
}

std::int32_t BeforeRun::stop(Instant now) { return state_ == State::kRuns ? tell(now, End::kStopped) : 0; }

std::int32_t BeforeRun::on_exit(Instant now, WorkerExit exit) {
  if (state_ != State::kRuns) return 0;  // After SIGTERM, the rest of the group has the rest of the time.
  exit_ = exit;
  return kill(now);
}

std::int32_t BeforeRun::on_deadline(Instant now) {
  if (now < deadline_) return 0;
  if (state_ == State::kRuns) return tell(now, End::kTimedOut);
  if (state_ == State::kTold) return kill(now);
  on_gone();
  return 0;
}

void BeforeRun::on_gone() {
  state_ = State::kOver;
  deadline_ = kNever;
}

std::int32_t BeforeRun::tell(Instant now, End why) {
  state_ = State::kTold;
  end_ = why;
  deadline_ = now + grace_;
  return kSigTerm;
}

std::int32_t BeforeRun::kill(Instant now) {
  state_ = State::kKilled;
  deadline_ = now + kAbandonedAfter;
  return kSigKill;
}

}  // namespace shoal::task
