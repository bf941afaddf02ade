// Defines the questions that `shoal routes` and `shoal doctor` send from outside the cluster to each sidecar (the shoal
// process beside HAProxy), and the reports that the sidecars return.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/findings.h"
#include "admin/maintenance.h"
#include "admin/route_list.h"
#include "admin/services.h"
#include "base/error_kind.h"

namespace shoal::admin {

// These are the values of ReportsRequest::question. If a value ends with a colon, the client appends a route.
inline constexpr std::string_view kAskFindings = "findings";
inline constexpr std::string_view kAskServices = "services";
inline constexpr std::string_view kAskRoutes = "routes";
inline constexpr std::string_view kAskRoute = "route:";     // Asks for the route, and whether it may be removed.
inline constexpr std::string_view kAskRemoval = "remove:";  // Asks to remove the route and return its RouteRow.
inline constexpr std::string_view kAskLookup = "lookup:";   // Asks where a request for the host and path would go.
inline constexpr std::string_view kAskMaintenance = "maintenance:";  // admin/maintenance.h has what follows.
// A task asks this about the routes of a reload. route/proposal.h has what follows.
inline constexpr std::string_view kAskProposal = "proposal:";
// A proxy with tokens puts this in the place of a question that its sender may not ask, and the report says so.
inline constexpr std::string_view kAskWithoutRight = "refused";

/// Returns true if the question changes nothing, and asks only what the status page shows too.
[[nodiscard]] inline bool is_for_any_member(std::string_view question) {
  return question == kAskServices || question == kAskRoutes || question.starts_with(kAskRoute) ||
         question.starts_with(kAskLookup);
}

// A command's question may have at most this many bytes, which is enough for the longest route.
inline constexpr std::size_t kQuestionSizeMax = 300;

// This text must stay, because 1.0.0 looks for it.
inline constexpr const char* kSidecarHasFailed =
    "gossip reports it as failed; if it is gone for good, run `shoal force-leave` for it";

struct FailedSidecar {
  std::string name;
  std::int64_t failed_for_ms = 0;
};

/// A ProposalReport says how far a task's changed routes have come. See route::Progress.
struct ProposalReport {
  bool is_in_force = false;
  bool is_final = false;
  bool has_pending_options = false;
  std::vector<std::string> unclaimed{};
  bool must_wait = false;  // True if the report's refusal will end by itself.
  std::vector<std::string> leaving{};
  bool is_quiet = false;  // True if the backend has had fewer than kBusyRequests recent requests.
};

struct SidecarReport {
  // The client, not the sidecar, fills in `name`, `is_silent` and usually `error`.
  std::string name;
  std::string error{};  // This explains why there is no report. A sidecar sets it when it rejects the question.
  bool is_silent = false;
  ErrorKind error_kind = ErrorKind::kOther;

  bool keeps_routes = false;
  std::vector<RouteRow> routes{};
  std::string refusal{};  // This explains why the sidecar refuses a removal, a maintenance or a proposal.
  // True if the settings or a task (an application instance) still declare the route, so no proxy should remove it.
  bool needs_route = false;
  std::vector<Finding> findings{};
  /// `failed_sidecars` lists the sidecars that gossip has declared failed, and is sent in response to kAskFindings. A
  /// client outside the cluster cannot find them itself. Gossip stops passing on a failed node's details after about
  /// 30 s, so only members that knew the node earlier still know that it was a sidecar.
  std::vector<FailedSidecar> failed_sidecars{};
  std::optional<RouteLookup> lookup{};
  std::optional<MaintenanceReport> maintenance{};
  // The client sets this only if it is true. The sidecar has then stopped or failed, and its HAProxy may be serving.
  std::optional<bool> is_absent{};
  std::optional<ProposalReport> proposal{};
  std::optional<std::vector<Service>> services{};
};

/// ClusterReport is the response to POST /v1/reports and POST /v1/maintenance.
struct ClusterReport {
  std::vector<SidecarReport> sidecars;  // The sidecars are sorted by name.
  std::string etcd_error{};             // This explains why the sidecars could not be queried through etcd.
  // merge_routes() fills in `routes` and `disputed`.
  std::vector<RouteRow> routes{};
  std::vector<std::string> disputed{};  // These routes are missing at some proxy, or differ between proxies.
};

/// ReportsRequest is the body of POST /v1/reports. POST /v1/routes/lookup also uses it, with a host and path as the
/// question.
struct ReportsRequest {
  std::string question;
};

/// Moves the routes of all sidecars into one sorted list. If proxies disagree about a route, the proxy that knows the
/// most tasks wins, but the earliest certificate expiry is kept.
void merge_routes(ClusterReport& report);

/// Gives each service the worst verdict of any sidecar, except that it is only degraded if it is down at some sidecars
/// and has clients served by others. `report` holds responses to kAskServices.
[[nodiscard]] Services merge_services(const ClusterReport& report);

/// Returns why the route must not be removed. The result is empty if some proxy can remove the route and no proxy needs
/// it. REQUIRES: `report` holds responses to kAskRoute, and at least one of them has `keeps_routes` set.
[[nodiscard]] std::string removal_refusal(const ClusterReport& report);

/// Removes the hints for a `shoal doctor` on the sidecar's own host, and configuration lines quoted in errors, which
/// may contain passwords.
void redact_for_cluster(std::vector<Finding>& findings);

[[nodiscard]] std::string to_json(const SidecarReport& report);
[[nodiscard]] std::string to_json(const ClusterReport& report);
[[nodiscard]] std::string to_json(const ReportsRequest& request);
// These functions return false if `text` cannot be parsed, in which case `out` is unspecified.
[[nodiscard]] bool from_json(std::string_view text, SidecarReport& out);
[[nodiscard]] bool from_json(std::string_view text, ClusterReport& out);
/// Returns an error message, or an empty string if the request is valid.
[[nodiscard]] std::string read_request(std::string_view text, ReportsRequest& out);

}  // namespace shoal::admin
