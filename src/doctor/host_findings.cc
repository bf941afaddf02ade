#include "doctor/host_findings.h"

#include "admin/absences.h"

namespace shoal::doctor {

void correct_absences(RolesOnHost host, std::vector<admin::Finding>& findings) {
  for (admin::Finding& finding : findings) {
    const bool runs_here = finding.seen == admin::kNoTaskKnown
                               ? host.has_task
                               : finding.seen.starts_with(admin::kSeesNo) && host.has_sidecar;
    if (!runs_here) continue;
    finding.seen += ", although one runs on this host";
    const std::size_t at = finding.fix.find(admin::kIfOneRuns);
    if (at != std::string::npos) finding.fix.erase(0, at + admin::kIfOneRuns.size());
  }
}

admin::Finding other_user_finding(const std::string& socket, bool has_checked_any) {
  return {socket, "this shoal belongs to another user", "its checks were skipped",
          "run `shoal doctor` as that user, with sudo or `sudo -u USER`",
          has_checked_any ? admin::kInfo : admin::kWarning};
}

}  // namespace shoal::doctor
