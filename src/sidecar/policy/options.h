// Defines the options with which the sidecar beside HAProxy starts, and the statistics that it collects.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <vector>

#include "base/containers.h"
#include "base/histogram.h"
#include "base/time.h"
#include "haproxy/runtime/runtime_session.h"
#include "haproxy/server_options.h"
#include "sidecar/policy/desired_state.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

using NamePattern = FixedString<128>;  // base/pattern.h describes the pattern syntax.

struct PoolOptions {
  haproxy::BackendName pool;
  haproxy::ServerOptions server_options;
};

/// EjectOptions holds the settings for temporarily removing servers that fail requests or are slow: haproxy.eject,
/// haproxy.backend.NAME.eject and haproxy.eject_slow.
struct EjectOptions {
  bool by_default = false;
  std::vector<haproxy::BackendName> exceptions;
  Duration slow_above{};  // If this is 0, no server is ejected for being slow.
  // These backends set `eject = false`, which also turns off ejection for slowness.
  std::vector<haproxy::BackendName> exempt;

  [[nodiscard]] bool is_on(std::string_view backend) const {
    return by_default == (std::find(exceptions.begin(), exceptions.end(), backend) == exceptions.end());
  }
  [[nodiscard]] bool is_on_for_slow(std::string_view backend) const {
    return slow_above > Duration{} && std::find(exempt.begin(), exempt.end(), backend) == exempt.end();
  }
  [[nodiscard]] bool is_on_anywhere() const { return by_default || !exceptions.empty() || slow_above > Duration{}; }
};

/// Method selects how the sidecar adds servers to HAProxy.
enum class Method : std::uint8_t {
  kAuto,     // Use kDynamic, unless the backend cannot add servers at run time and has slots for kSlots.
  kDynamic,  // Use `add server` and `del server`.
  kSlots,    // Assign addresses to placeholder servers (slots) declared with `server-template`.
};

/// Holds the setting haproxy.backend.NAME.method.
struct BackendMethod {
  haproxy::BackendName backend;
  Method method = Method::kAuto;
};

struct Options {
  static constexpr std::size_t kProxiesMax = 8;
  // Holds the socket address of each HAProxy, mainly for error messages. It must not be empty.
  InlineVector<FixedString<128>, kProxiesMax> sockets;
  std::array<bool, kProxiesMax> is_master{};  // Element i is true if sockets[i] is a master CLI socket.
  RegistryOptions registry;
  Policy policy;
  haproxy::SessionOptions session;
  haproxy::ServerOptions server_options;  // This is the setting haproxy.server_options.
  // These come from haproxy.backend.NAME.server_options, and replace `server_options` for their backends.
  std::vector<PoolOptions> pool_options;
  std::string cookie_secret;  // This goes into the key of a backend that has a `cookie` without a key of its own.
  EjectOptions eject;
  Method method = Method::kAuto;
  std::vector<BackendMethod> backend_methods;
  bool needs_default_pool = false;  // True if the user set haproxy.backend, so that backend must exist in HAProxy.
  // True if a server gets no requests until HAProxy's health check passes (haproxy.verify = "check").
  bool check_first = false;
  bool has_keys = false;  // True if servers are also discovered from etcd keys (see Core::on_key).
  // True if the sidecar only reads from HAProxy, and reports the commands that it would have sent.
  bool dry_run = false;
  // True if the sidecar only reads from HAProxy, which gets its servers from the configuration file.
  bool reads_only = false;
  bool writes_file = false;        // True if haproxy.config_file is set.
  bool meters_backends = false;    // This is false only in tests whose model of HAProxy counts no requests.
  bool publishes_traffic = false;  // True if metrics.cloudwatch_namespace is set.
  bool is_proxy = false;           // True if `shoal proxy` has written HAProxy's configuration.
  // In a proxy, this backend sends the answers of the route option `respond`. Their status is never a failure.
  std::string_view answer_backend{};
  // The sidecar may take over existing servers whose names match these patterns (haproxy.adopt).
  std::vector<NamePattern> adopt;
  // HAProxy's whole server table is re-read this often. For 1,000 servers, that costs the sidecar and HAProxy a few
  // milliseconds of CPU each.
  Duration reconcile_interval = 5s;
  // A newly started sidecar allows this long to discover the tasks (application instances) behind the servers that are
  // already in HAProxy. With too short a time, it would delete the servers of live tasks.
  Duration adoption_hold = 60s;
  // This is the minimum pause between two batches of commands to HAProxy. It lets a burst of changes share a batch, but
  // can delay a change by as much.
  Duration batch_gap = 5ms;
  // Querying one server with `show stat` costs HAProxy about as much as listing this many rows of the full server
  // table. If the table has more rows than this per changed server, the sidecar queries the changed servers
  // individually.
  std::uint32_t rows_for_a_question = 64;
  // Polls of a draining server back off between these intervals, so that a short drain is confirmed quickly and a long
  // drain costs little.
  Duration drain_poll_min = 10ms;
  Duration drain_poll_max = 250ms;
  // While a health check's result is awaited, the polling interval starts here and doubles up to reconcile_interval.
  Duration check_poll_min = 100ms;
  // Retries of a command that HAProxy has rejected back off between these delays. The maximum bounds how long a fix
  // goes unnoticed.
  Duration refusal_backoff_min = 1s;
  Duration refusal_backoff_max = 30s;

  [[nodiscard]] bool may_change_haproxy() const { return !dry_run && !reads_only; }
  [[nodiscard]] const haproxy::ServerOptions& server_options_of(std::string_view backend) const {
    for (const PoolOptions& own : pool_options) {
      if (own.pool == backend) return own.server_options;
    }
    return server_options;
  }
  [[nodiscard]] Method method_of(std::string_view backend) const {
    for (const BackendMethod& own : backend_methods) {
      if (own.backend == backend) return own.method;
    }
    return method;
  }
};

/// Returns the capacity of the server table for one HAProxy. It allows one server per task, and as many again for
/// servers left over from earlier runs of tasks or of the sidecar.
[[nodiscard]] inline std::size_t servers_max(const Options& options) {
  return std::size_t{options.registry.members_max} * 2 + 16;
}

struct Counts {
  std::uint64_t batches = 0;
  std::uint64_t holds = 0;  // Counts the times that haproxy.removal_floor began to keep a failing server in rotation.
  // Counts the times that the allow list haproxy.backend.NAME.members began to reject a task.
  std::uint64_t members_refused = 0;
};

/// Times holds the latency histograms that are exported as metrics.
struct Times {
  Histogram to_rotation;  // Measures from a task announcing that it is ready until a HAProxy has it in rotation.
  Histogram drains;       // Measures from a server leaving rotation until its last request ends.
};

struct ProxyCounts {
  std::uint64_t commands = 0;  // Counts all commands sent to HAProxy, including read-only ones.
  std::uint64_t refused = 0;   // Counts the changes that HAProxy has rejected.
};

}  // namespace shoal::sidecar
