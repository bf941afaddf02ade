// Defines the messages of `shoal maint --backend` and `shoal ready --backend`, which put a whole backend into
// maintenance and end that. The field names are also the JSON keys, which must not change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace shoal::admin {

/// A sidecar begins the reason of each server with these words while the server's backend is in maintenance. The text
/// must stay, because 1.0.0 looks for it.
inline constexpr std::string_view kBackendIsInMaintenance = "its backend is in maintenance";

/// With a message of this many bytes and the longest backend name, a request still fits into a question.
inline constexpr std::size_t kMaintenanceMessageBytesMax = 200;

/// MaintenanceRequest is the body of POST /v1/maintenance. The member passes it on to every sidecar, and responds with
/// a ClusterReport.
struct MaintenanceRequest {
  std::string backend;
  std::string wish{};  // This is "maint" or "ready". If it is empty, the sidecars only report.
  std::string message{};
  // This is the highest MaintenanceReport::version that the client has seen. A proxy with a higher version ignores the
  // wish. A client can therefore repeat its request, and a request that arrives late cannot undo a later one.
  std::int64_t after = 0;
};

/// MaintenanceReport is what a sidecar that keeps routes knows about one backend's maintenance.
struct MaintenanceReport {
  bool can_show_page = false;            // This is false if the sidecar's HAProxy cannot apply the options of routes.
  std::uint32_t routes = 0;              // This counts the routes that lead to the backend.
  std::optional<std::string> message{};  // This is set while the backend is in maintenance.
  std::int64_t version = 0;              // This number grows with each change of the backend's maintenance.
  bool is_applied = false;               // True if HAProxy has the current state of all these routes.
  // This is true if the backend is the user's own (proxy.lines.sections), so that it may answer without a task.
  bool needs_no_task = false;
  // If no route leads to the backend, this names the backend that the user may have meant, or is empty.
  std::string similar_backend{};
};

template <typename V>
void visit(V& v, MaintenanceReport& x) {
  v("can_show_page", x.can_show_page);
  v("routes", x.routes);
  v("message", x.message);
  v("version", x.version);
  v("is_applied", x.is_applied);
  v("needs_no_task", x.needs_no_task);
  v("similar_backend", x.similar_backend);
}

/// Returns the request as a question to a sidecar: "maintenance:AFTER WISH BACKEND MESSAGE".
[[nodiscard]] std::string question_of(const MaintenanceRequest& request);
/// Returns nullopt if this is another question, or a malformed one.
[[nodiscard]] std::optional<MaintenanceRequest> parse_maintenance_question(std::string_view question);

[[nodiscard]] std::string to_json(const MaintenanceRequest& request);
/// Returns an error message, or an empty string if the request is valid.
[[nodiscard]] std::string read_request(std::string_view text, MaintenanceRequest& out);

}  // namespace shoal::admin
