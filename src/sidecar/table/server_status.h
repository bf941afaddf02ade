// Describes a server's state in one HAProxy, and explains why the server gets no requests. The results go to the `shoal
// task` process that owns the server, and to operators. These functions do no I/O and keep no state.
#pragma once

#include <cstdint>
#include <string_view>

#include "announce/messages.h"
#include "base/time.h"
#include "sidecar/table/server.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

/// Describes how much the sidecar (the shoal process beside HAProxy) can currently see of a HAProxy.
enum class Visibility : std::uint8_t {
  kGone,       // Nothing listens on the runtime socket, so no HAProxy process is sending requests.
  kSilent,     // The sidecar is not connected, but HAProxy may still be sending requests to its servers.
  kConnected,  // The sidecar is connected, but has not read the list of servers yet.
  kRead,
};

/// Returns true if the server fails its health check but the failure is acceptable. With the setting health.any_of, a
/// task needs to pass in only one of several backends, and this HAProxy has admitted it to another of them.
[[nodiscard]] bool is_excused(const Server& server, const ServerTable& table, const Registry& registry);

/// Merges the state in one HAProxy into `status`, which summarizes all HAProxies. `server` is null if the sidecar
/// tracks no server for the task in this HAProxy. `is_current` is true if the server belongs to the task's current run
/// rather than an earlier run.
void add_to_status(announce::Standing& status, const TaskRecord& task, const Server* server, bool is_current,
                   Visibility visibility, std::string_view server_prefix, bool has_excuse = false);

/// Writes into `status` why HAProxy sends no requests to a task that wants them, if the reason is known. `server` may
/// be null.
void explain_server(announce::Standing& status, const TaskRecord& task, const Server* server, bool has_slots,
                    std::string_view socket, const Options& options);

/// Describes one server for the status page and for tests.
struct ServerView {
  std::uint8_t proxy = 0;
  std::string_view node;  // The name is empty if no task owns the server.
  std::string_view pool;
  std::string_view server;
  Endpoint place;            // This is the task's address, or the address in HAProxy if there is no task.
  std::uint32_t fact = 0;    // This is the index of the task's record, or Registry::kNone.
  haproxy::ServerName slot;  // Names the `server-template` entry that the server uses, or is empty.
  Observed observed;
  const Server* row = nullptr;
  bool is_ejected = false;
  // True if the server is in reserve: its share of the traffic is 0%, it is an idle backup, or `is_excused` is set.
  bool is_standby = false;
  bool is_excused = false;
  // True if the task may have failed, but its server stays in rotation because too few servers would remain.
  bool held = false;
};

[[nodiscard]] ServerView view_of(std::uint8_t instance, const Server& server, const ServerTable& table,
                                 const GoalInputs& inputs);

}  // namespace shoal::sidecar
