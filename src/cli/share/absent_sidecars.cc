#include "cli/share/absent_sidecars.h"

#include <vector>

#include "admin/haproxies.h"
#include "base/safe_text.h"
#include "cli/deploy/deploy_tasks.h"

namespace shoal::cli {

std::string unreached_text(const admin::ShareAnswer& answer) {
  std::vector<std::string> lines;
  lines.reserve(answer.lost.size());
  for (const std::string& name : answer.lost) lines.push_back(plain_text(name) + ": " + admin::absence_text(name));
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    if (sidecar.error.empty() || sidecar.error_kind == ErrorKind::kTooOld) continue;
    lines.push_back(plain_text(sidecar.name + ": " + sidecar.error));
  }
  return first_few_text(lines, "; ");
}

SidecarWait::Verdict SidecarWait::judge(Instant now, const admin::ShareAnswer& answer) {
  since_ = unreached_text(answer).empty() ? kNever : earlier(since_, now);
  if (since_ == kNever) return Verdict::kProceed;
  return now - since_ < kLimit ? Verdict::kWait : Verdict::kGiveUp;
}

}  // namespace shoal::cli
