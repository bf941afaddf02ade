// Defines the states that shoal reports. Their names appear in JSON, in metrics and on the wire, and must never change.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "admin/open_enum.h"

namespace shoal::admin {

/// ServerState is the state of a server as shown to operators. `status::state_of` computes it.
enum class ServerState : std::uint8_t {
  kServing,  // The server is in rotation.
  // The server's task is reported gone or unready, but the server stays in rotation. Removing it would leave fewer
  // servers than the setting haproxy.removal_floor requires.
  kHeld,
  // The server is healthy but idle. Its share of the traffic is 0%, or it is an unused backup, or its task currently
  // serves a different backend. (The setting health.any_of lists backends of which a task needs to serve only one.)
  kStandby,
  kWaiting,   // The server is not in rotation yet, but will be without an operator's help.
  kRefused,   // The server gets no requests until an operator fixes the cause.
  kDraining,  // The server is out of rotation, but still has requests in flight.
  kOut,       // The server is kept out of rotation.
  kEjected,   // The server is temporarily out of rotation because it fails requests.
  kGone,      // The server's task has ended, and the server will be deleted.
  kUnknown,
};

/// ServerSource is how a sidecar learned of a server. kLastPool means that the sidecar restored the server from the
/// state file of its previous run.
enum class ServerSource : std::uint8_t { kGossip, kEtcd, kGossipAndEtcd, kLastPool, kUnknown };

/// Severity ranks the findings of `shoal doctor`.
enum class Severity : std::uint8_t {
  kInfo,  // A check was skipped, or the finding describes a state that an operator requested.
  kWarning,
  kError,  // Requests are being lost or misrouted, or will be at the next routine event, such as a reload.
  kUnknown,
};

/// MemberState is a member's status as defined by serf, the gossip protocol.
enum class MemberState : std::uint8_t { kAlive, kLeaving, kLeft, kFailed, kUnknown };

/// TaskState is the state of a `shoal task` process, which runs the user's server. The gossip tag `state` uses some of
/// these names.
enum class TaskState : std::uint8_t {
  kIdle,
  kSpawning,
  kStarting,
  kReady,
  kUnhealthy,
  kChanging,
  kEnding,
  kBackingOff,
  kDraining,
  kLeavingFirst,
  kStopping,
  kKilling,
  kLeaving,
  kDone,
  kUnknown
};

/// ServiceState is the state of one of a task's services. kClosed means that the service's port accepts no connections.
enum class ServiceState : std::uint8_t { kReady, kClosed, kUnhealthy, kUnknown };

/// RouteState is the state of a route at one proxy.
enum class RouteState : std::uint8_t {
  kActive,
  kEmpty,        // The route's backend has no task, so HAProxy responds with 503.
  kAdding,       // HAProxy does not have the route yet.
  kRemoving,     // The route was removed, but HAProxy still has it.
  kUnavailable,  // The route's backend has tasks but none is in rotation, or the route's protection cannot work.
  kHeld,         // Requests go only to failing servers, which stay in rotation because too few would remain otherwise.
  kMaintenance,  // An operator has put the backend into maintenance, so HAProxy responds with a page and 503.
  kUnknown,
};

/// Verdict says whether a service is well, to judge by what its clients get. `status::judge` computes it. The
/// values go from best to worst.
enum class Verdict : std::uint8_t { kServing, kMaintenance, kDegraded, kDown, kUnknown };

// Each overload returns the names of an enum's values, in order. The argument only selects the overload.
[[nodiscard]] std::span<const std::string_view> words_of(ServerState);
[[nodiscard]] std::span<const std::string_view> words_of(ServerSource);
[[nodiscard]] std::span<const std::string_view> words_of(Severity);
[[nodiscard]] std::span<const std::string_view> words_of(MemberState);
[[nodiscard]] std::span<const std::string_view> words_of(TaskState);
[[nodiscard]] std::span<const std::string_view> words_of(ServiceState);
[[nodiscard]] std::span<const std::string_view> words_of(RouteState);
[[nodiscard]] std::span<const std::string_view> words_of(Verdict);

}  // namespace shoal::admin
