// Defines the data that `shoal servers` prints, with one row for each server that a running shoal knows. The field
// names are also the JSON keys, which must not change.
//
// A task (`shoal task`) is the parent process of the user's server, the worker. A sidecar runs beside each HAProxy.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "admin/states.h"

namespace shoal::admin {

/// Totals count a server's attempts since its sidecar has known it, summed over all HAProxies. They only grow, except
/// that they begin again at 0 after a restart of the sidecar, and after 2^32.
struct Totals {
  std::uint32_t asked = 0;     // This counts the HTTP requests that the server has been sent.
  std::uint32_t answers = 0;   // This counts the HTTP responses that have begun.
  std::uint32_t requests = 0;  // This counts the attempts that have ended, and includes the next two.
  std::uint32_t failures = 0;  // Failures are errors plus retries.
  std::uint32_t status_4xx = 0;
};

/// A worker counts as busy if its Traffic has this many requests.
inline constexpr std::uint32_t kBusyRequests = 20;

/// Traffic counts the requests to one server that ended in the last `window_ms`, summed over all HAProxies. Each
/// attempt of a retried request counts separately.
struct Traffic {
  std::uint32_t window_ms = 0;  // This is 0 if there were no requests.
  std::uint32_t requests = 0;   // This includes `errors` and `retries`.
  std::uint32_t errors = 0;
  std::uint32_t retries = 0;
  // This is HAProxy's moving average of the response time. With several HAProxies, the highest value is used.
  std::optional<std::uint32_t> response_ms;
  // These two histories have one entry per 10 s for the last few minutes, oldest first. They are empty if there were no
  // requests, or if another member relayed the sidecar's data.
  std::vector<std::uint32_t> past_requests;
  std::vector<std::uint32_t> past_failures;  // Failures are errors plus retries.
  // These two counts are included in `requests`. An abort is a request that the client abandoned. If the row was
  // fetched from the sidecar by gossip, `aborts` is absent, and so is a `status_4xx` of 0.
  std::optional<std::uint32_t> aborts{};
  std::optional<std::uint32_t> status_4xx{};
  // This is set only if the server seems to hang. It counts the requests that it has got since its last response.
  std::optional<std::uint32_t> unanswered{};
  // This counts the HTTP requests that have come since the last response and still wait, if there are several. They may
  // be long polls.
  std::optional<std::uint32_t> waiting{};
  std::optional<Totals> totals{};  // A sidecar of 1.0.0 has none.
};

using TagPairs = std::vector<std::pair<std::string, std::string>>;

/// A Server describes one task in one backend. When a task reports on itself, it returns a separate row for each
/// sidecar.
struct Server {
  // `node` is the task's node name. It is empty if the server is known only from etcd, or belongs to no task.
  std::string node;
  std::string pool;
  std::string server;   // This is the server's name in HAProxy, or empty if it has no name yet.
  std::string address;  // The format is "host:port".
  std::uint32_t weight = 0;
  OpenEnum<ServerState> state;
  std::uint32_t proxies = 0;  // This counts the HAProxies that are reachable.
  std::uint32_t proxies_in_rotation = 0;
  // `requests_now` counts this server's requests in flight in all HAProxies. It is absent if unknown, as when the
  // sidecar has more than 5,000 servers.
  std::optional<std::uint64_t> requests_now;
  std::optional<std::uint64_t> requests;  // This counts all requests since the server was added to the HAProxies.
  std::optional<Traffic> traffic;
  std::string reason;  // This explains why the server is out of rotation or performs badly.
  std::string key;     // This is the server's etcd key, without the configured prefix.
  // `told_by` is how the sidecar learned of the server. When a task reports on itself, told_by.text() is the sidecar's
  // name instead.
  OpenEnum<ServerSource> told_by;
  // `by_hand` is true if an operator took the server out of rotation: with `shoal drain` or `shoal maint`, through
  // HAProxy's socket, or through the server's etcd key.
  bool by_hand = false;
  std::uint32_t proxies_standby = 0;
  // `tags` holds the task's tags, except for the tags that shoal sets itself. It is absent if they are unknown.
  std::optional<TagPairs> tags;
  // `backup` is the server's rank among the backup servers, starting at 1. It is 0 if the server is not a backup.
  std::uint32_t backup = 0;
  // `proxies_excused` counts the HAProxies in which the server's health check fails but the failure is tolerated,
  // because the task passes the check in another backend listed in its setting health.any_of.
  std::uint32_t proxies_excused = 0;
  // This is set only if it is true. The server is then in a slot, and its backend has none left for a further server.
  std::optional<bool> lacks_spare_slot{};
  // These two are also set only if they are true.
  std::optional<bool> is_backend_in_maintenance{};
  std::optional<bool> is_warming_up{};  // Some HAProxy gives the server less than its weight, because of task.warm_up.
};

/// SidecarServers is one sidecar's part of the response to GET /v1/survey, which collects all sidecars' server lists.
struct SidecarServers {
  std::string name;
  // This is set if there is no list, because the sidecar's version is too old or it did not respond.
  std::string error;
  std::string doubt;         // If set, this explains why the list may differ from HAProxy's actual state.
  std::uint32_t age_ms = 0;  // This is an upper bound on the age of the list.
  std::vector<Server> servers;
  // This is set only if it is true. The sidecar has then stopped or failed, and its HAProxy may still be serving.
  std::optional<bool> is_absent{};
};

/// This gossip tag lists a task's backends, separated by spaces. It shows where a task that is still starting belongs.
/// The sidecars' server lists cannot show that, because a task gets a server only once its worker is ready.
inline constexpr std::string_view kBackendsTag = "shoal_backends";
/// In the value of kBackendsTag, this name stands for each sidecar's default backend (the setting haproxy.backend).
inline constexpr std::string_view kDefaultBackend = "(default)";

/// This gossip tag records how and when (in Unix milliseconds) a task's worker last failed, for example:
///   exited with status 3 @1700000000000
inline constexpr std::string_view kFailureTag = "shoal_failure";

/// A task has this gossip tag while worker.before delays its first worker. The value is worker.before_timeout in
/// seconds.
inline constexpr std::string_view kBeforeTag = "shoal_before";

/// The reason of a server that is in its task.warm_up begins with these words, which 1.0.0 looks for.
inline constexpr std::string_view kIsWarmingUp = "it is warming up";

/// A stopping task rejects commands with this message. The text must stay, because 1.0.0 looks for it.
inline constexpr std::string_view kTaskIsStopping = "the task is stopping";

/// Returns true if this task tag is set by shoal rather than by the operator.
[[nodiscard]] inline bool is_own_tag(std::string_view name) {
  return name == "role" || name == "state" || name == "shoal" || name == "wish" || name == kBackendsTag ||
         name == kFailureTag || name == kBeforeTag;
}

[[nodiscard]] std::string to_json(const std::vector<Server>& servers);
/// Returns false if `text` cannot be parsed, in which case `out` is unspecified.
[[nodiscard]] bool from_json(std::string_view text, std::vector<Server>& out);
[[nodiscard]] std::string to_json(const std::vector<SidecarServers>& sidecars);
[[nodiscard]] bool from_json(std::string_view text, std::vector<SidecarServers>& out);

}  // namespace shoal::admin
