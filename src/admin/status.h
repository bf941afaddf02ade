// What `shoal status` tells of a running shoal. The names of the JSON are these fields' names, and stay: programs read
// them. A field that has nothing to say is left out where it is optional here, and empty or 0 else. Times are
// milliseconds, counted back from the answer.
//
// Bounded: a list has kRowsMax rows at the most, the troubled ones first, and says how many were left out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/blockers.h"
#include "admin/findings.h"
#include "admin/health.h"
#include "admin/services.h"
#include "admin/states.h"

namespace shoal::admin {

inline constexpr std::size_t kRowsMax = 32;

/// One process of the task's worker.
struct WorkerRow {
  std::int64_t pid = 0;
  std::uint32_t generation = 0;  // Counts the starts; 1 is the first.
  std::string state;             // serving; running (not ready, or the task stops); of a renewal also starting, ending.
  std::int64_t up_ms = 0;
};

/// One sidecar, as the task knows it. Of a task with several backends there is a row for each of them.
struct SidecarRow {
  std::string name;
  std::string pool;     // The backend that its answer is about. Empty: the sidecar's default.
  std::string address;  // Of its gossip.
  std::string member;   // alive, suspect, left, failed.
  std::string state;    // accepted, pending, refused, out (by hand), drained; silent: the last word is unanswered.
  std::string reason;   // With pending, refused and out.
  bool needs_a_fix = false;
  std::string server;  // The task's name in HAProxy.
  std::uint32_t proxies_up = 0;
  std::uint32_t proxies_total = 0;
  std::uint32_t proxies_in_rotation = 0;
  std::uint32_t in_flight = 0;              // Requests, as told while draining.
  std::optional<std::int64_t> answered_ms;  // Since its last answer.
  std::uint32_t unanswered = 0;             // Questions since.
};

struct AcceptQueue {
  std::uint32_t depth = 0;  // Connections that wait to be accepted.
  std::uint32_t limit = 0;
  std::uint32_t highest = 0;  // The longest that it was seen since the task's start, once a second.
};

/// A task's own key in etcd.
struct EtcdKey {
  std::string key;
  std::string value;        // As it is to stand there; empty: it is to be gone.
  bool registered = false;  // It stands there, under a lease that is good for now.
  std::string reason;       // Why not, or what else is odd.
};

/// One backend that a task joins, by one of its services.
struct ServiceRow {
  std::string name;  // The service's; empty where it has none.
  std::string pool;  // Empty: the sidecar's default.
  std::string listen;
  std::uint16_t port = 0;  // That HAProxy is told.
  std::string address;     // The same with the address, "host:port".
  std::uint32_t weight = 0;
  OpenEnum<ServiceState> state;
  std::uint32_t proxies_in_rotation = 0;
  std::optional<AcceptQueue> accept_queue;
  std::optional<EtcdKey> etcd;  // Where it is used.
};

/// A Guess is something that a task has concluded about its worker's port, because no setting says it.
struct Guess {
  std::string kind;  // This is own_port, offered_port or second_start.
  std::string seen;
  std::string cost;  // This is empty if the guess costs nothing.
  std::string fix;
  bool ambiguous = false;  // True if another port of the worker could be the right one as well.
};

/// This is the consequence of TaskStatus::failed_renewal if no symlink is to blame.
inline constexpr const char* kRestartRunsRejected =
    "a restart would run the rejected program, unless you have replaced it";

struct TaskStatus {
  OpenEnum<TaskState> state;
  std::vector<WorkerRow> workers;
  std::string attached;  // With task.attach, the server: absent, starting, serving. Else empty.
  std::uint32_t restarts = 0;
  // Of the first service, and its first backend.
  std::string listen;      // Where the worker listens.
  std::uint16_t port = 0;  // That HAProxy is told.
  std::string pool;        // Empty: the sidecar's default.
  std::uint32_t weight = 0;
  std::string wish;  // An operator's: drain, maint.
  std::optional<AcceptQueue> accept_queue;
  std::string drain;                      // Empty until asked; waiting, unreachable, done.
  std::uint32_t proxies_in_rotation = 0;  // HAProxies that have the task in each of its backends.
  std::vector<ServiceRow> services;       // One for each backend.
  std::vector<SidecarRow> sidecars;
  std::uint32_t sidecars_left_out = 0;
  bool by_hand = false;         // An operator has taken it out: by `wish`, or on the sockets of its HAProxies.
  std::optional<EtcdKey> etcd;  // Where it is used.
  std::vector<Guess> guesses{};
  // This says why the last renewal failed. It is absent if none has failed, if a later one has succeeded, or if the
  // rejected release came by a symlink that has been put back.
  std::optional<std::string> failed_renewal{};
  // This lists the settings whose changes the failed renewal has undone. The files may still hold those changes.
  std::optional<std::string> undone_settings{};
  std::optional<std::string> refused_reload{};  // This says why the last reload or SIGHUP has changed nothing.
  std::optional<std::string> moved_link{};   // This says which symlink still leads away from the last good release.
  std::optional<std::string> link_fix{};     // This shell command puts that link back.
  std::optional<std::int64_t> before_pid{};  // These two are set while worker.before runs.
  std::optional<std::int64_t> before_up_ms{};
};

/// One HAProxy of a sidecar.
struct ProxyRow {
  std::string socket;
  bool connected = false;
  std::string reason;  // Why not.
  std::string version;
  std::int64_t pid = 0;
  std::string method;  // How servers are set; empty: with `add server`.
  // Shoal's servers in it.
  std::uint32_t in_rotation = 0;
  std::uint32_t out = 0;                    // In maintenance or drain, or down for HAProxy's own check.
  std::uint32_t claimed = 0;                // Of all of these, those that a known task claims.
  std::uint32_t missing = 0;                // Wanted in rotation, and not there, though nobody set it so by hand.
  std::uint32_t by_hand = 0;                // Taken out by an operator, in any way (Server::by_hand).
  std::uint32_t standby = 0;                // Healthy, with a share of 0%. Neither `in_rotation` nor `out`.
  std::optional<std::int64_t> compared_ms;  // Since its whole table was last compared.
  std::uint64_t commands = 0;
  std::uint64_t refused = 0;
  std::uint64_t reconnects = 0;
  std::uint64_t replacements = 0;  // Another process answered.
  std::uint32_t old_processes = 0;
  std::vector<std::string> config_files;  // That the sidecar has read; none if it cannot.
};

/// A server that people should know of.
struct ServerRow {
  std::string server;
  std::string pool;
  std::string node;  // Whose it is, or whose address it has. Empty: no known task's.
  std::string socket;
};

/// A task that this sidecar serves, or is to serve.
struct BackendRow {
  std::string server;  // Its name in HAProxy.
  std::string pool;
  std::string address;  // "host:port"
  std::string source;   // Who tells it: gossip; etcd; gossip and etcd; last pool, until one of them has.
  std::string node;     // Of gossip's; else empty.
  std::string key;      // Of etcd's, behind the prefix; else empty.
  std::uint32_t proxies_in_rotation = 0;
  std::string reason;        // Why it is not where it is wanted.
  bool needs_a_fix = false;  // Somebody has to change something for that.
};

/// A backend's rule for shares that is in force.
struct RuleRow {
  std::string backend;
  std::string rule;
  bool is_from_settings = false;
};

/// etcd as a source of backends.
struct EtcdStatus {
  std::string prefix;
  bool followed = false;                // What is known of its keys is as they are now.
  std::string reason;                   // Why not.
  std::optional<std::int64_t> away_ms;  // Since it was followed last, or since the start.
  bool has_read = false;                // Once at least since the start.
  std::uint32_t keys = 0;
  std::uint32_t left_out = 0;    // More keys than there is room for.
  std::uint32_t unreadable = 0;  // Whose value names no backend.
};

struct SidecarStatus {
  bool dry_run = false;
  bool supervises = false;            // HAProxy is shoal's own.
  bool is_proxy = false;              // And so is its configuration.
  bool keeps_routes = false;          // It answers GET /v1/routes.
  std::uint32_t tasks = 0;            // Known, and there.
  std::uint64_t members_refused = 0;  // How often haproxy.backend.NAME.members has kept a task out since the start.
  std::uint32_t tasks_refused = 0;    // Of `tasks`, those that it keeps out now.
  std::vector<ProxyRow> proxies;
  std::vector<ServerRow> held;  // In rotation by the floor, although their tasks are called gone.
  std::uint32_t held_left_out = 0;
  std::vector<ServerRow> foreign;    // Not shoal's, and get requests for a task beside its own (haproxy.adopt).
  std::vector<BackendRow> backends;  // Those that serve nowhere first.
  std::uint32_t backends_left_out = 0;
  std::vector<RuleRow> rules;
  std::uint32_t rules_left_out = 0;
  std::optional<EtcdStatus> etcd;                // Where it is a source.
  std::vector<Finding> findings;  // The errors in HAProxy's configuration.
  std::uint32_t findings_left_out = 0;
  std::string summary;  // This is Services::summary.
  std::vector<Service> services;
  std::uint32_t services_left_out = 0;
};

/// Gossip has no key, and strangers can reach it.
struct Exposure {
  std::string reason;
  std::string matters;
  std::string fix;
};

struct Status {
  std::string name;
  std::string role;     // "sidecar" or "task".
  std::string version;  // Of the program.
  std::int64_t pid = 0;
  std::int64_t uptime_ms = 0;
  std::string address;        // That the others are told, "host:port"; empty until it is known.
  std::uint32_t members = 0;  // All that are known, this one too; the next four are parts of it.
  std::uint32_t alive = 0;
  std::uint32_t leaving = 0;
  std::uint32_t left = 0;
  std::uint32_t failed = 0;
  Health health;
  Health ready;
  Blockers blockers;
  std::optional<Exposure> exposure;
  std::optional<TaskStatus> task;
  std::optional<SidecarStatus> sidecar;
};

[[nodiscard]] std::string to_json(const Status& status);
/// False when the text is no JSON, or a value has another type; then `out` may hold anything.
[[nodiscard]] bool from_json(std::string_view text, Status& out);

}  // namespace shoal::admin
