#include "admin/sidecar_report.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <tuple>
#include <utility>

#include "admin/json_fields.h"

namespace shoal::admin {
namespace {

struct MergedRoute {
  RouteRow row;
  std::size_t agreeing = 1;  // This counts the proxies that agree on the route's backend and options.
};

class MergedService {
 public:
  void add(const Service& service, std::string_view sidecar) {
    const Verdict verdict = service.verdict.value();
    is_served_ = is_served_ || verdict == Verdict::kServing || verdict == Verdict::kDegraded;
    is_disputed_ = is_disputed_ || (worst_ != nullptr && worst_->verdict != verdict);
    if (worst_ != nullptr && rank_of(*worst_) >= rank_of(service)) return;
    worst_ = &service;
    sidecar_ = sidecar;
  }

  /// REQUIRES: add() has been called.
  [[nodiscard]] Service result() const {
    Service out = *worst_;
    if (is_disputed_) out.reason = "at " + std::string(sidecar_) + " it is " + out.phrase() + ": " + out.reason;
    if (is_served_ && out.verdict == Verdict::kDown) out.verdict = Verdict::kDegraded;
    return out;
  }

 private:
  static std::pair<Verdict, std::int64_t> rank_of(const Service& one) { return {one.verdict.value(), one.since_ms}; }

  const Service* worst_ = nullptr;
  std::string_view sidecar_;
  bool is_served_ = false;
  bool is_disputed_ = false;
};

auto terms_of(const RouteRow& row) {
  return std::tie(row.backend, row.strip_prefix, row.options, row.maintenance_message);
}

void merge_row(MergedRoute& merged, RouteRow row) {
  if (terms_of(row) == terms_of(merged.row)) ++merged.agreeing;
  std::optional<std::int64_t> expires = merged.row.certificate_expires_ms;
  if (row.certificate_expires_ms && (!expires || *row.certificate_expires_ms < *expires)) {
    expires = row.certificate_expires_ms;
  }
  const RouteRow& faulty = row.certificate_fault ? row : merged.row;
  auto fault = std::pair(faulty.certificate_state, faulty.certificate_fault);
  const bool is_worse =
      row.state == RouteState::kUnavailable || row.state == RouteState::kHeld || row.state == RouteState::kMaintenance;
  if (row.tasks > merged.row.tasks || (row.tasks == merged.row.tasks && is_worse)) merged.row = std::move(row);
  merged.row.certificate_expires_ms = expires;
  std::tie(merged.row.certificate_state, merged.row.certificate_fault) = std::move(fault);
}

}  // namespace

template <typename V>
void visit(V& v, FailedSidecar& x) {
  v("name", x.name);
  v("failed_for_ms", x.failed_for_ms);
}

template <typename V>
void visit(V& v, ProposalReport& x) {
  v("is_in_force", x.is_in_force);
  v("is_final", x.is_final);
  v("has_pending_options", x.has_pending_options);
  v("unclaimed", x.unclaimed);
  v("must_wait", x.must_wait);
  v("leaving", x.leaving);
  v("is_quiet", x.is_quiet);
}

template <typename V>
void visit(V& v, SidecarReport& x) {
  v("name", x.name);
  v("error", x.error);
  v("error_code", x.error_kind);
  v("is_silent", x.is_silent);
  v("keeps_routes", x.keeps_routes);
  v("routes", x.routes);
  v("refusal", x.refusal);
  v("needs_route", x.needs_route);
  v("findings", x.findings);
  v("failed_sidecars", x.failed_sidecars);
  v("is_absent", x.is_absent);
  v("lookup", x.lookup);
  v("maintenance", x.maintenance);
  v("proposal", x.proposal);
  v("services", x.services);
}

template <typename V>
void visit(V& v, ClusterReport& x) {
  v("sidecars", x.sidecars);
  v("etcd_error", x.etcd_error);
  v("routes", x.routes);
  v("disputed", x.disputed);
}

template <typename V>
void visit(V& v, ReportsRequest& x) {
  v("question", x.question);
}

void merge_routes(ClusterReport& report) {
  std::map<std::string, MergedRoute> all;
  std::size_t proxies = 0;
  for (SidecarReport& sidecar : report.sidecars) {
    proxies += sidecar.keeps_routes ? 1 : 0;
    for (RouteRow& row : std::exchange(sidecar.routes, {})) {
      const auto [known, is_new] = all.try_emplace(row.route);
      if (is_new) {
        known->second.row = std::move(row);
      } else {
        merge_row(known->second, std::move(row));
      }
    }
  }
  for (auto& [route, merged] : all) {
    if (merged.agreeing < proxies) report.disputed.push_back(route);
    report.routes.push_back(std::move(merged.row));
  }
}

Services merge_services(const ClusterReport& report) {
  std::map<std::string, MergedService> all;
  std::vector<std::string> judges, unasked;
  for (const SidecarReport& sidecar : report.sidecars) {
    (sidecar.services ? judges : unasked).push_back(sidecar.name);
    if (!sidecar.services) continue;
    for (const Service& service : *sidecar.services) all[service.backend].add(service, sidecar.name);
  }
  std::vector<Service> services;
  services.reserve(all.size());
  for (const auto& [backend, merged] : all) services.push_back(merged.result());
  Services out = summarized(services);
  out.sidecars = std::move(judges);
  out.unasked = std::move(unasked);
  return out;
}

std::string removal_refusal(const ClusterReport& report) {
  std::string refusal;
  bool may_remove = false;
  for (const SidecarReport& sidecar : report.sidecars) {
    if (!sidecar.keeps_routes) continue;
    if (sidecar.needs_route) return sidecar.refusal;
    may_remove = may_remove || sidecar.refusal.empty();
    // Prefer the refusal from a proxy that has the route, because it is more informative.
    if (refusal.empty() || !sidecar.routes.empty()) refusal = sidecar.refusal;
  }
  return may_remove ? std::string() : refusal;
}

void redact_for_cluster(std::vector<Finding>& findings) {
  for (Finding& finding : findings) {
    finding.setup.reset();
    finding.absence.reset();
    finding.is_of_cluster.reset();
    const std::size_t quote = finding.quotes_lines ? finding.seen.find(": ") : std::string::npos;
    if (quote == std::string::npos) continue;
    finding.seen.resize(quote);
    finding.seen += "; the reason may quote a password, so only this member's log has it";
  }
}

std::string to_json(const SidecarReport& report) { return object_json(report); }

std::string to_json(const ClusterReport& report) { return object_json(report); }

std::string to_json(const ReportsRequest& request) { return object_json(request); }

bool from_json(std::string_view text, SidecarReport& out) { return read_object_json(text, out); }

bool from_json(std::string_view text, ClusterReport& out) { return read_object_json(text, out); }

std::string read_request(std::string_view text, ReportsRequest& out) {
  const bool is_good = read_object_json(text, out) && !out.question.empty() && out.question.size() <= kQuestionSizeMax;
  return is_good ? "" : R"(the request is not {"question": "TEXT"} with at most 300 bytes of text)";
}

}  // namespace shoal::admin
