#include "task/attachment.h"

#include <algorithm>

namespace shoal::task {

Attachment::Check Attachment::on_look(Instant now, const Listeners& listeners) {
  const bool is_same =
      std::find_first_of(listeners.begin(), listeners.end(), listeners_.begin(), listeners_.end()) != listeners.end();
  listeners_ = listeners;
  if (listeners.empty()) {
    const bool listened = listens();
    state_ = State::kAbsent;
    return listened ? Check::kStop : Check::kLeave;
  }
  if (state_ == State::kRechecking && now >= recheck_ends_) state_ = State::kChecking;
  if (is_same) return Check::kLeave;
  if (state_ == State::kAbsent) state_ = State::kChecking;
  if (state_ == State::kServing) {
    state_ = State::kRechecking;
    recheck_ends_ = now + kRecheckWithin;
  }
  return Check::kStart;
}

void Attachment::on_ready() {
  if (listens()) state_ = State::kServing;
}

}  // namespace shoal::task
