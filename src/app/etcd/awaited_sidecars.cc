#include "app/etcd/awaited_sidecars.h"

#include <algorithm>
#include <utility>

namespace shoal::app {
namespace {

// An absent sidecar stays on the list of HAProxies for equally long.
constexpr Duration kAwaitedFor = 10min;
constexpr std::size_t kAwaitedMax = 1024;

}  // namespace

void AwaitedSidecars::on_survey(Instant now, const std::string& backend, bool sets_rule,
                                std::vector<admin::SidecarShares>& sidecars) {
  std::erase_if(awaited_, [&](const Awaited& awaited) {
    return now - awaited.since > kAwaitedFor || (sets_rule && awaited.backend == backend);
  });
  for (const admin::SidecarShares& sidecar : sidecars) {
    if (sets_rule && awaited_.size() < kAwaitedMax && haproxies_.find(sidecar.name) == nullptr)
      awaited_.push_back({backend, sidecar.name, now});
  }
  for (Awaited& awaited : std::exchange(awaited_, {})) {
    const auto is_it = [&awaited](const admin::SidecarShares& sidecar) { return sidecar.name == awaited.name; };
    const auto listed = std::find_if(sidecars.begin(), sidecars.end(), is_it);
    if (awaited.backend == backend && listed != sidecars.end()) {
      awaited.is_silent = !listed->error.empty();
      if (!awaited.is_silent && (listed->backends.empty() || listed->backends.front().waits_for.empty())) continue;
    } else if (awaited.backend == backend) {
      // A sidecar that vanished without first missing a survey is assumed to have shut down normally.
      if (!awaited.is_silent) continue;
      admin::SidecarShares& lost = sidecars.emplace_back();
      lost.name = awaited.name;
      lost.error = "it does not answer, and its lease in etcd has expired";
    }
    awaited_.push_back(std::move(awaited));
  }
}

void AwaitedSidecars::on_haproxies(const admin::Haproxies& haproxies) {
  haproxies_ = haproxies;
  for (const admin::ListedHaproxy& haproxy : haproxies.listed) dismiss(haproxy.sidecar);
}

bool AwaitedSidecars::dismiss(std::string_view sidecar) {
  return std::erase_if(awaited_, [sidecar](const Awaited& awaited) { return awaited.name == sidecar; }) > 0;
}

}  // namespace shoal::app
