#include "cli/deploy/sidecar_watch.h"

#include <utility>

namespace shoal::cli {
namespace {

// A restarted sidecar gets this long to fetch the backend's rule from the tasks. After that, the rule counts as lost.
constexpr Duration kRuleCatchUpTime = 10s;
// A shorter absence does not delay the deployment noticeably, so it is not reported.
constexpr Duration kAbsenceToldAfter = 1s;

}  // namespace

bool SidecarWatch::is_behind(Instant now, const admin::ShareAnswer& answer) {
  const bool is_older = answer.version < newest_revision_;
  if (!behind_.has_lasted(now, is_older, kRuleCatchUpTime) && is_older) return true;
  newest_revision_ = answer.version;
  return false;
}

std::string SidecarWatch::take_absence(Instant now, const admin::ShareAnswer& answer) {
  std::string absent = unreached_text(answer);
  if (absent.empty() && answer.sidecars.empty()) absent = "none is running";
  const bool is_away = away_.has_lasted(now, !absent.empty(), kAbsenceToldAfter);
  return !std::exchange(has_told_absence_, is_away) && is_away ? "waiting for a sidecar (" + absent + ")" : "";
}

}  // namespace shoal::cli
