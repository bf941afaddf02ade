// What `shoal routes` and `shoal doctor` ask each sidecar when they run outside the cluster, and what it answers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/findings.h"
#include "admin/route_list.h"

namespace shoal::admin {

// The questions. Those that end with a colon are followed by a route.
inline constexpr std::string_view kAskFindings = "findings";
inline constexpr std::string_view kAskRoutes = "routes";
inline constexpr std::string_view kAskRoute = "route:";     // Asks for its row, and whether it may be removed.
inline constexpr std::string_view kAskRemoval = "remove:";  // Removes it, and asks for its row.
inline constexpr std::string_view kAskLookup = "lookup:";   // Asks where a request for this host and path goes.
inline constexpr std::size_t kQuestionSizeMax = 300;  // The wire has room for this much, and the longest route fits.

inline constexpr const char* kSidecarHasFailed =
    "gossip reports it as failed; if it is gone for good, run `shoal force-leave` for it";

struct FailedSidecar {
  std::string name;
  std::int64_t failed_for_ms = 0;
};

struct SidecarReport {
  // The asker fills in these three.
  std::string name;
  std::string error{};  // Why there is no report. The sidecar sets this if it declines the question.
  bool is_silent = false;

  bool keeps_routes = false;
  std::vector<RouteRow> routes{};
  std::string refusal{};     // Why this sidecar does not remove the route.
  bool needs_route = false;  // The settings or a task hold the route, so no other proxy should remove it either.
  std::vector<Finding> findings{};
  /// This comes with the findings. Half a minute after a failure, only members still know that it was a sidecar.
  std::vector<FailedSidecar> failed_sidecars{};
  std::optional<RouteLookup> lookup{};
};

/// The answer to POST /v1/reports.
struct ClusterReport {
  std::vector<SidecarReport> sidecars;  // Sorted by name.
  std::string etcd_error{};             // Why the sidecars could not be asked through etcd.
  // merge_routes fills in these two.
  std::vector<RouteRow> routes{};
  std::vector<std::string> disputed{};  // The routes that some proxy lacks, or leads to another backend.
};

/// POST /v1/reports. For POST /v1/routes/lookup, the question is a host and a path.
struct ReportsRequest {
  std::string question;
};

/// Moves the routes of all sidecars into one sorted list. Where proxies differ, the row is from the one that knows the
/// most tasks, and the certificate is the one that expires first.
void merge_routes(ClusterReport& report);

/// Returns why the route must not be removed, or nothing if a proxy may remove it and none needs it.
/// REQUIRES: these are answers to kAskRoute, and at least one sidecar keeps routes.
[[nodiscard]] std::string removal_refusal(const ClusterReport& report);

/// Leaves out what must stay on the sidecar's host: its settings, and the lines that HAProxy has refused.
void redact_for_cluster(std::vector<Finding>& findings);

[[nodiscard]] std::string to_json(const SidecarReport& report);
[[nodiscard]] std::string to_json(const ClusterReport& report);
[[nodiscard]] std::string to_json(const ReportsRequest& request);
// Each returns false if the text is no such object; `out` may then hold anything.
[[nodiscard]] bool from_json(std::string_view text, SidecarReport& out);
[[nodiscard]] bool from_json(std::string_view text, ClusterReport& out);
/// Returns what is wrong, or nothing.
[[nodiscard]] std::string read_request(std::string_view text, ReportsRequest& out);

}  // namespace shoal::admin
