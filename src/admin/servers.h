// What `shoal servers` tells: every server that a running shoal knows of, one row each. The names of the JSON are these
// fields' names, and stay.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "admin/states.h"

namespace shoal::admin {

/// A server's attempts that have ended in the last `window_ms`, in all HAProxies.
struct Traffic {
  std::uint32_t window_ms = 0;  // 0 without requests.
  std::uint32_t requests = 0;   // The next two among them.
  std::uint32_t errors = 0;
  std::uint32_t retries = 0;
  std::optional<std::uint32_t> response_ms;  // HAProxy's moving average; the highest of several.
  // For each 10 s of the last minutes, the oldest first. Empty without requests, and at other members than the sidecar.
  std::vector<std::uint32_t> past_requests;
  std::vector<std::uint32_t> past_failures;  // Errors and retries.
  // Among the requests too. Only the sidecar itself has them.
  std::optional<std::uint32_t> aborts{};
  std::optional<std::uint32_t> status_4xx{};
};

using TagPairs = std::vector<std::pair<std::string, std::string>>;

/// A task in one backend; of a task, one row for each sidecar that serves it there.
struct Server {
  std::string node;  // The task's. Empty: a key of etcd tells of it, or no task claims it.
  std::string pool;
  std::string server;   // Its name in HAProxy; empty while it has none.
  std::string address;  // "host:port"
  std::uint32_t weight = 0;
  OpenEnum<ServerState> state;
  std::uint32_t proxies = 0;  // HAProxies that answer.
  std::uint32_t proxies_in_rotation = 0;
  std::optional<std::uint64_t> requests_now;  // That it has in all of them. Not told of more than 5,000 servers.
  std::optional<std::uint64_t> requests;      // That it has got since these HAProxies have it.
  std::optional<Traffic> traffic;
  std::string reason;              // Why it does not serve, or serves badly.
  std::string key;                 // Of etcd, behind the prefix.
  OpenEnum<ServerSource> told_by;  // In a task's own rows, the word is the sidecar's name.
  bool by_hand = false;  // Taken out on purpose: `shoal drain` or `maint`, HAProxy's socket, or its key in etcd.
  std::uint32_t proxies_standby = 0;
  std::optional<TagPairs> tags;  // Its task's, without shoal's own. Absent: not known.
  // Its place among the backups, from 1; 0: it is none.
  std::uint32_t backup = 0;
  // Where its check fails, while another backend of its task's health.any_of has admitted it.
  std::uint32_t proxies_excused = 0;
};

/// One sidecar's part of the answer to GET /v1/survey.
struct SidecarServers {
  std::string name;
  std::string error;         // Why there is no list: it is too old, or does not answer.
  std::string doubt;         // Why the list may not be what its HAProxies have.
  std::uint32_t age_ms = 0;  // The list is no older.
  std::vector<Server> servers;
};

/// The backends that a task joins, between spaces. Sidecars hear of each only when the worker is ready for it.
inline constexpr std::string_view kBackendsTag = "shoal_backends";
/// In that tag, each sidecar's haproxy.backend.
inline constexpr std::string_view kDefaultBackend = "(default)";

/// Says how a task's last worker has failed, and when in Unix milliseconds: "exited with status 3 @1700000000000".
inline constexpr std::string_view kFailureTag = "shoal_failure";

/// How tasks of every release refuse a command while they stop.
inline constexpr std::string_view kTaskIsStopping = "the task is stopping";

/// Whether shoal sets this tag of a task, and not the operator.
[[nodiscard]] inline bool is_own_tag(std::string_view name) {
  return name == "role" || name == "state" || name == "shoal" || name == "wish" || name == kBackendsTag ||
         name == kFailureTag;
}

[[nodiscard]] std::string to_json(const std::vector<Server>& servers);
/// False when the text is no such list; then `out` may hold anything.
[[nodiscard]] bool from_json(std::string_view text, std::vector<Server>& out);
[[nodiscard]] std::string to_json(const std::vector<SidecarServers>& sidecars);
[[nodiscard]] bool from_json(std::string_view text, std::vector<SidecarServers>& out);

}  // namespace shoal::admin
