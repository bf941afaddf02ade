#include "share/switch_watch.h"

#include <algorithm>

namespace shoal::share {
namespace {

// The effect of a change of the share shows in the counts within this time. A longer time would make it likelier that a
// short outage begins and ends with the changes by chance.
constexpr Duration kEffectWithin = 3s;
// Requests that began under a timeout of some seconds go on failing after the return. So if a second switch has failed
// too, the recovery may take this long.
constexpr Duration kSlowEffectWithin = 30s;
// After the return, the requests must go well for this long.
constexpr Duration kMendedFor = 3s;
// A late poll counts as only this long, because its requests may all have ended at its very beginning.
constexpr Duration kPollSpanMax = 1s;

}  // namespace

void SwitchWatch::on_switch() {
  well_for_ = failing_for_ = {};
  is_suspect_ = false;
}

void SwitchWatch::on_return(bool do_both_fail) {
  is_suspect_ = do_both_fail && well_for_ <= kEffectWithin;
  failed_switches_ = is_suspect_ ? failed_switches_ + 1 : 0;
  well_for_ = failing_for_ = {};
}

void SwitchWatch::on_poll(Duration span, bool do_fail) {
  (do_fail ? failing_for_ : well_for_) += std::min(span, kPollSpanMax);
  if (!is_suspect_ || !do_fail) return;
  well_for_ = {};
  if (failing_for_ > (failed_switches_ == 1 ? kEffectWithin : kSlowEffectWithin)) is_suspect_ = false;
}

bool SwitchWatch::is_evident() const { return is_suspect_ && well_for_ >= kMendedFor; }

}  // namespace shoal::share
