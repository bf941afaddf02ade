#include "etcd/roll_call.h"

namespace shoal::etcd {
namespace {

// Before a task moves to a new port, it asks the sidecars whether they support that. Afterwards it asks again, with
// this pause between rounds, to check that they are still alive. Each round makes every sidecar write to etcd, but a
// longer pause would delay the end of the move.
constexpr Duration kRollCallGap = 1s;

}  // namespace

bool RollCall::begin_survey(Instant now) {
  if (now < ask_at_ || (readers_ != Readers::kUnasked && awaited_.empty())) return false;
  ask_at_ = kNever;
  is_survey_stale_ = false;
  return true;
}

void RollCall::on_answers(Instant now, std::span<const Survey::Sidecar> sidecars) {
  ask_at_ = now + kRollCallGap;
  if (is_survey_stale_) return;
  const bool is_first = readers_ == Readers::kUnasked;
  for (const Survey::Sidecar& sidecar : sidecars) {
    const bool follows = sidecar.answer == kMovesQuestion;
    // A silent sidecar is awaited too. If it never confirms, the move fails harmlessly.
    if (is_first && (follows || !sidecar.answer)) awaited_.push_back(sidecar.name);
    if (!is_first && follows) std::erase(awaited_, sidecar.name);
  }
  if (!is_first) return;
  readers_ = sidecars.empty()                    ? Readers::kNone
             : awaited_.size() < sidecars.size() ? Readers::kSomeCannotFollow
                                                 : Readers::kAllFollow;
}

void RollCall::reset() {
  readers_ = Readers::kUnasked;
  awaited_.clear();
  is_survey_stale_ = true;
}

}  // namespace shoal::etcd
