#include "sidecar/policy/share_lapse.h"

#include <algorithm>
#include <utility>

namespace shoal::sidecar {

void ShareLapse::update(Instant now, const Facts& facts) {
  const Facts before = std::exchange(last_, facts);
  // Cap the elapsed time. A long gap between updates means that the sidecar was suspended, and that time must not count
  // towards the timeouts below.
  const Duration step = std::min(now - std::exchange(updated_at_, now), 2 * kUpdateEvery);
  const bool stays_abandoned = before.is_abandoned && facts.is_abandoned;
  abandoned_for_ = stays_abandoned ? abandoned_for_ + step : Duration{};
  succeeded_for_ = stays_abandoned && facts.has_new_version ? succeeded_for_ + step : Duration{};
  if (before.has_new_version && !facts.has_new_version) restart_until_ = now + kDeploymentGap;

  const bool is_replaced = facts.has_successors && now >= restart_until_;
  has_lapsed_ = succeeded_for_ >= (is_replaced ? kAfterReplacement : kDeploymentGap) ||
                (facts.is_partial && abandoned_for_ >= kDeploymentGap);
  is_counting_ = facts.is_abandoned && !has_lapsed_ && (facts.has_new_version || abandoned_for_ < kDeploymentGap);
}

}  // namespace shoal::sidecar
