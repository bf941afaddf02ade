#include "cli/show/cluster_findings.h"

#include <set>
#include <string_view>

#include "admin/haproxies.h"
#include "base/time.h"
#include "cli/show/route_protection.h"
#include "route/protection.h"

namespace shoal::cli {
namespace {

constexpr const char* kChecksSkipped = "its checks were skipped";
// A failed proxy or sidecar causes a warning for this long. After that it has probably been replaced, so the finding is
// only informational and does not affect the exit code.
constexpr Duration kFailureIsFaultFor = 10min;

/// Adds a finding for each sidecar that is missing from report.sidecars but that another sidecar lists as failed.
void add_failed_sidecars(const admin::ClusterReport& report, std::vector<admin::Finding>& out) {
  std::set<std::string_view> named;
  for (const admin::SidecarReport& sidecar : report.sidecars) named.insert(sidecar.name);
  for (const admin::SidecarReport& sidecar : report.sidecars) {
    for (const admin::FailedSidecar& lost : sidecar.failed_sidecars) {
      if (!named.insert(lost.name).second) continue;
      const admin::Severity severity = lost.failed_for_ms < to_ms(kFailureIsFaultFor) ? admin::kWarning : admin::kInfo;
      out.push_back({lost.name, admin::kSidecarHasFailed, kChecksSkipped, "", severity, "", sidecar.name});
    }
  }
}

/// Returns the finding about an absent sidecar. If another sidecar has seen it fail, the finding names that witness.
admin::Finding absence_in(const admin::ClusterReport& report, const std::string& name) {
  std::string witness;
  for (const admin::SidecarReport& sidecar : report.sidecars) {
    for (const admin::FailedSidecar& failed : sidecar.failed_sidecars) {
      if (failed.name == name && witness.empty()) witness = sidecar.name;
    }
  }
  admin::Finding finding = admin::absence_finding({name, true, !witness.empty()});
  finding.node = witness;
  return finding;
}

}  // namespace

std::size_t add_cluster_findings(const admin::ClusterReport& report, std::vector<admin::Finding>& out) {
  std::size_t answered = 0;
  for (const admin::SidecarReport& sidecar : report.sidecars) {
    if (sidecar.is_absent) {
      out.push_back(absence_in(report, sidecar.name));
      continue;
    }
    if (!sidecar.error.empty()) {
      out.push_back({sidecar.name, sidecar.error, kChecksSkipped, ""});
      continue;
    }
    ++answered;
    for (const admin::Finding& finding : sidecar.findings) {
      out.push_back(finding);
      out.back().node = sidecar.name;
    }
  }
  add_failed_sidecars(report, out);
  if (report.sidecars.empty()) {
    out.push_back({"cluster", "it has no proxy or sidecar that can be asked",
                   "nothing was checked, and without one no task is put into rotation",
                   "start one with these seeds or etcd settings; in etcd it needs write access to the share keys",
                   admin::kError});
  }
  if (!report.etcd_error.empty()) {
    out.push_back({"etcd", report.etcd_error, "a sidecar that only etcd reaches was not checked", "", admin::kInfo});
  }
  return answered;
}

void add_protection_finding(const std::string& route, const admin::ClusterReport& report, const admin::RouteList& all,
                            std::vector<admin::Finding>& out) {
  std::set<std::string> protections;
  std::string each;
  for (const admin::SidecarReport& proxy : report.sidecars) {
    const admin::RouteRow* const row = proxy.routes.empty() ? row_below(all, route) : &proxy.routes.front();
    if (!proxy.keeps_routes || row == nullptr) continue;
    // A change that is still on its way to HAProxy is no lasting difference.
    if (row->state == admin::RouteState::kAdding || row->state == admin::RouteState::kRemoving) continue;
    const std::string protection = route::protection_text(protection_of(*row));
    // Naming one proxy for each protection keeps the finding short in a large cluster.
    if (protections.insert(protection).second)
      each.append(each.empty() ? "" : ", and ").append(proxy.name).append(" has ").append(protection);
  }
  if (protections.size() < 2) return;
  out.push_back({route, "the proxies protect the route differently: " + each,
                 "a client that one proxy turns away may get in through another", kAlignProxies});
}

}  // namespace shoal::cli
