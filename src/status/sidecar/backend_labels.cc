#include "status/sidecar/backend_labels.h"

#include <iterator>

#include "route/route_map.h"

namespace shoal::status {

void BackendLabels::update(const Totals& totals, const std::function<bool(std::string_view)>& may_return) {
  std::size_t labels = 0;
  for (auto it = known_.begin(); it != known_.end();) {
    const bool is_reported = totals.contains(it->first);
    it->second.has_label = it->second.has_label && is_reported;
    if (it->second.has_label && it->first != route::kClosedBackend) ++labels;
    it = is_reported || may_return(it->first) ? std::next(it) : known_.erase(it);
  }
  for (const auto& [name, counts] : totals) {
    Known& known = known_[name];
    // The proxy's own backend takes no label away from the user's.
    if (name == route::kClosedBackend) known.has_label = true;
    if (!known.has_label && name != kOther && labels < kOwnMax) {
      known.has_label = true;
      ++labels;
    }
    for (std::size_t i = 0; i < kCounters && !known.has_label; ++i) {
      const bool has_restarted = counts[i] < known.totals[i];
      other_[i] += has_restarted ? counts[i] : counts[i] - known.totals[i];
    }
    known.totals = counts;
  }
}

std::string_view BackendLabels::label_of(std::string_view backend) const {
  const auto found = known_.find(backend);
  return found != known_.end() && found->second.has_label ? backend : kOther;
}

const BackendLabels::Counts& BackendLabels::counts_of(std::string_view label) const {
  return label == kOther ? other_ : known_.find(label)->second.totals;
}

}  // namespace shoal::status
