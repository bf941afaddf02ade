#include "task/probation_clock.h"

#include <algorithm>

namespace shoal::task {

void ProbationClock::start(Instant now, Duration length) {
  length_ = left_ = length;
  counted_until_ = now;
  ends_at_ = now + length;
}

void ProbationClock::follow(Instant now, const Sight& sight) {
  answer_wait_ = sight.answer_wait;
  if (sight.is_lost) {
    counted_until_ = now;
    left_ = std::max(left_, std::min(length_, kLeastAfterGap));
    return;
  }
  const Instant until = earlier(now, sight.until);
  if (until <= counted_until_) return;
  left_ -= until - counted_until_;
  counted_until_ = until;
}

}  // namespace shoal::task
