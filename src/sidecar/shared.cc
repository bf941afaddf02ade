#include "sidecar/shared.h"

namespace shoal::sidecar {
namespace {

constexpr Duration kSayMost = 10s;  // Solicits, their repetitions included, and the way back.

}  // namespace

Instant Shared::may_touch_strays_from() const {
  if (cluster_ready_at == kNever) return kNever;
  // After a long time alone, too: those who have just been found again have to have their say.
  return std::max(started + options.adoption_hold, cluster_ready_at + kSayMost);
}

void Shared::all_standings_changed() {
  for (std::uint32_t i = 0; i < registry.size(); ++i) {
    if (registry[i].used && registry[i].announcement.exists()) standing_changed(i);
  }
}

}  // namespace shoal::sidecar
