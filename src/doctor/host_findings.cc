#include "doctor/host_findings.h"

#include <optional>
#include <utility>

namespace shoal::doctor {

void correct_absences(RolesOnHost host, std::vector<admin::Finding>& findings) {
  for (admin::Finding& finding : findings) {
    const std::optional<admin::Absence> absence = std::exchange(finding.absence, std::nullopt);
    if (!absence || !(absence->lacks_task ? host.has_task : host.has_sidecar)) continue;
    finding.seen += ", although one runs on this host";
    finding.fix = absence->fix_if_running;
  }
}

admin::Finding other_user_finding(const std::string& socket, bool has_checked_any) {
  return {socket, "this shoal belongs to another user", "its checks were skipped",
          "run `shoal doctor` as that user, with sudo or `sudo -u USER`",
          has_checked_any ? admin::kInfo : admin::kWarning};
}

}  // namespace shoal::doctor
