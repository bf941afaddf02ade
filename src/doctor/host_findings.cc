#include "doctor/host_findings.h"

namespace shoal::doctor {

void correct_absences(RolesOnHost host, std::vector<admin::Finding>& findings) {
  for (admin::Finding& finding : findings) {
    const bool runs_here = finding.absence && (finding.absence->lacks_task ? host.has_task : host.has_sidecar);
    if (!runs_here) continue;
    finding.seen += ", although one runs on this host";
    finding.fix = finding.absence->fix_if_running;
  }
}

admin::Finding other_user_finding(const std::string& socket, bool has_checked_any) {
  return {socket, "this shoal belongs to another user", "its checks were skipped",
          "run `shoal doctor` as that user, with sudo or `sudo -u USER`",
          has_checked_any ? admin::kInfo : admin::kWarning};
}

}  // namespace shoal::doctor
