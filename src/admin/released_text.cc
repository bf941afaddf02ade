// Recognises the sentences that stand in for a field in the JSON of released versions. read_object() calls these
// functions, which are declared beside their structs, so that all other code can decide by the typed fields.
#include "admin/absences.h"
#include "admin/api_error.h"
#include "admin/findings.h"
#include "admin/maintenance.h"
#include "admin/renewal.h"
#include "admin/servers.h"
#include "admin/shares.h"
#include "admin/sidecar_report.h"

namespace shoal::admin {

void classify_text(SidecarShares& shares) { shares.error_kind = kind_of_released_text(shares.error); }

void classify_text(SidecarReport& report) { report.error_kind = kind_of_released_text(report.error); }

void classify_text(Server& server) {
  server.is_backend_in_maintenance = server.reason.starts_with(kBackendIsInMaintenance);
  server.is_warming_up = server.reason.starts_with(kIsWarmingUp);
}

void classify_text(Finding& finding) {
  if (finding.seen != kNoTaskKnown && !finding.seen.starts_with(kSeesNo)) return;
  const std::size_t at = finding.fix.find(kIfOneRuns);
  finding.absence = {finding.seen == kNoTaskKnown,
                     finding.fix.substr(at == std::string::npos ? 0 : at + kIfOneRuns.size())};
}

void classify_text(RenewReport& report) {
  const std::size_t at = report.fix.find(kLockHint);
  if (at != std::string::npos) report.lock_hint_at = report.fix.substr(0, at).ends_with("; ") ? at - 2 : at;
}

}  // namespace shoal::admin
