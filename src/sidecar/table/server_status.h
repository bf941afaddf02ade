// What one HAProxy has of a server, for its task and for people, and what keeps it from its goal. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "announce/messages.h"
#include "base/time.h"
#include "sidecar/table/server.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

/// How much is known of a HAProxy.
enum class Visibility : std::uint8_t {
  kGone,       // Nobody listens on its socket, so no process sends requests.
  kSilent,     // Not connected. It may still have servers, and send them requests.
  kConnected,  // Its table has not been read yet.
  kRead,
};

/// Its check fails, as is to be expected: this HAProxy has admitted its task to another backend of health.any_of.
[[nodiscard]] bool is_excused(const Server& server, const ServerTable& table, const Registry& registry);

/// Adds one HAProxy to a status over all of them. `server` is null if its table has no row for the task's server.
/// `is_current`: it is that of the task's present start.
void add_to_status(announce::Standing& status, const TaskRecord& task, const Server* server, bool is_current,
                   Visibility visibility, std::string_view server_prefix, bool has_excuse = false);

/// Sets the reason why a task that wants requests gets none through `server`, which may be null.
void explain_server(announce::Standing& status, const TaskRecord& task, const Server* server, bool has_slots,
                    std::string_view socket, const Options& options);

/// One server as the status page and tests want it.
struct ServerView {
  std::uint8_t proxy = 0;
  std::string_view node;  // Empty: no task claims it.
  std::string_view pool;
  std::string_view server;
  Endpoint place;            // The server's, or its task's.
  std::uint32_t fact = 0;    // Its task's record; Registry::kNone without a task.
  haproxy::ServerName slot;  // That stands for it in HAProxy; empty = none.
  Observed observed;
  const Server* row = nullptr;  // For the rest.
  bool is_ejected = false;
  bool is_standby = false;  // By its share, as a backup, or because of the next.
  bool is_excused = false;
  bool held = false;  // In rotation although its task is suspect, because of the floor.
};

[[nodiscard]] ServerView view_of(std::uint8_t instance, const Server& server, const ServerTable& table,
                                 const GoalInputs& inputs);

}  // namespace shoal::sidecar
