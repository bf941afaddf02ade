// The states that shoal reports. Their words appear in JSON, in metrics and on the wire, so a word never changes.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "admin/open_enum.h"

namespace shoal::admin {

/// The state of a server, as people see it. `status::state_of` chooses it.
enum class ServerState : std::uint8_t {
  kServing,   // It is in rotation.
  kHeld,      // haproxy.removal_floor keeps it, although its task is reported gone or unready.
  kStandby,   // It is healthy, but its share is 0%, or it is an idle backup, or health.any_of excuses it.
  kWaiting,   // It will get requests without anybody's help.
  kRefused,   // It gets no requests until somebody changes something.
  kDraining,  // It is out of rotation, and still has requests.
  kOut,       // It is kept out of rotation.
  kEjected,   // It is out of rotation for a while, because it fails requests.
  kGone,      // Its task has ended, and it will be deleted.
  kUnknown,
};

/// How a sidecar has learned of a server. kLastPool is its state file.
enum class ServerSource : std::uint8_t { kGossip, kEtcd, kGossipAndEtcd, kLastPool, kUnknown };

/// How serious a finding is.
enum class Severity : std::uint8_t {
  kInfo,  // Something was not checked, or an operator has asked for it.
  kWarning,
  kError,  // Requests are lost or misrouted, now or at the next ordinary event.
  kUnknown,
};

/// A member's status, in serf's words.
enum class MemberState : std::uint8_t { kAlive, kLeaving, kLeft, kFailed, kUnknown };

/// The state of a task's supervisor. The task's tag `state` uses some of the same words.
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

/// The state of one of a task's services. kClosed means that nobody accepts connections at its port.
enum class ServiceState : std::uint8_t { kReady, kClosed, kUnhealthy, kUnknown };

/// The state of a route at one proxy.
enum class RouteState : std::uint8_t {
  kActive,
  kEmpty,        // Its backend has no task, so HAProxy answers 503.
  kAdding,       // HAProxy does not have it yet.
  kRemoving,     // HAProxy still has it.
  kUnavailable,  // Its backend has tasks, but none is in rotation.
  kHeld,         // Its requests go only to failing servers, which haproxy.removal_floor keeps in rotation.
  kUnknown,
};

// Each of these returns the words of an enum, in the order of its values. The argument only selects the enum.
[[nodiscard]] std::span<const std::string_view> words_of(ServerState);
[[nodiscard]] std::span<const std::string_view> words_of(ServerSource);
[[nodiscard]] std::span<const std::string_view> words_of(Severity);
[[nodiscard]] std::span<const std::string_view> words_of(MemberState);
[[nodiscard]] std::span<const std::string_view> words_of(TaskState);
[[nodiscard]] std::span<const std::string_view> words_of(ServiceState);
[[nodiscard]] std::span<const std::string_view> words_of(RouteState);

}  // namespace shoal::admin
