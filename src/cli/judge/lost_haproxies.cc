#include "cli/judge/lost_haproxies.h"

#include <algorithm>

namespace shoal::cli {
namespace {

// A reload hides a HAProxy from its sidecar for a moment. Only a longer absence interrupts a probation.
constexpr Duration kReloadGapMost = 1500ms;

std::uint32_t haproxies_shown_by(const admin::SidecarServers& list) {
  if (!list.error.empty() || !list.doubt.empty()) return 0;
  std::uint32_t count = 1;
  for (const admin::Server& server : list.servers) count = std::max(count, server.proxies);
  return count;
}

}  // namespace

void LostHaproxies::on_list(Instant now, const admin::SidecarServers& list) {
  Reach& reach = sidecars_[list.name];
  const std::uint32_t shown = haproxies_shown_by(list);
  reach.most = std::max(reach.most, shown);
  reach.fewer_since = shown < reach.most ? earlier(reach.fewer_since, now) : kNever;
  reach.has_lost_one = shown < reach.most && now - reach.fewer_since >= kReloadGapMost;
}

bool LostHaproxies::has_lost_one(const std::string& sidecar) const {
  const auto found = sidecars_.find(sidecar);
  return found != sidecars_.end() && found->second.has_lost_one;
}

}  // namespace shoal::cli
