#include "task/page_trial.h"

namespace shoal::task {

void PageTrial::begin(Instant now, Duration length) {
  *this = {};
  length_ = length;
  ask_at_ = now;
  result_ = Result::kPending;
}

void PageTrial::on_new_worker_ready(Instant now, bool does_old_run) {
  if (awaits_baseline()) result_ = Result::kPassed;
  ready_at_ = ask_at_ = now;
  does_old_run_ = does_old_run;
}

PageTrial::Side PageTrial::take_question(Instant now) {
  if (result_ != Result::kPending || now < ask_at_) return Side::kNone;
  ask_at_ = kNever;
  answer_deadline_ = side_ == Side::kOld ? now + kOldAnswerWait : ready_at_ + length_ + kColdTime + kOldAnswerWait;
  return side_;
}

void PageTrial::on_answer(Instant now, Answer answer) {
  if (result_ != Result::kPending) return;
  if (answer == Answer::kUnknown || (answer == Answer::kServed) == (side_ == Side::kNew)) {
    result_ = Result::kPassed;
    return;
  }
  if (side_ == Side::kNew) {
    has_lasted_ = now - ready_at_ >= length_ + (answer == Answer::kNotYet ? kColdTime : Duration{});
  }
  has_baseline_ = true;
  side_ = side_ == Side::kNew && does_old_run_ ? Side::kOld : Side::kNew;
  if (side_ == Side::kNew && has_lasted_) result_ = Result::kFailed;
  if (ready_at_ != kNever) ask_at_ = side_ == Side::kOld ? now : now + kPause;
}

}  // namespace shoal::task
