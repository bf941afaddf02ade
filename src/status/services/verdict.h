// Decides whether a service is well, from what its clients get. This is the only place with such a rule.
#pragma once

#include <cstdint>
#include <string>

#include "admin/services.h"
#include "sidecar/policy/error_spell.h"

namespace shoal::status {

/// ServiceFacts describes one backend across all HAProxies of a sidecar.
struct ServiceFacts {
  /// A Trouble counts the tasks or routes that have one kind of fault, and describes the first of them.
  struct Trouble {
    std::uint32_t count = 0;
    std::string example{};

    explicit operator bool() const { return count > 0; }
  };

  std::string backend;
  std::uint32_t haproxies = 1;
  std::uint32_t haproxies_gone = 0;
  std::uint32_t haproxies_silent = 0;  // These may be frozen, or may only have a broken runtime socket.

  // Routes that are being removed do not count.
  std::uint32_t routes = 0;
  std::string first_route{};
  bool is_in_maintenance = false;
  bool has_protected_route = false;
  Trouble closed_routes{};         // These routes serve nobody, whatever the tasks do.
  Trouble routes_without_https{};  // These routes still serve plain HTTP, or clients that trust a further root.

  // This is false if the service works without tasks, as with a redirect or with servers that shoal does not manage.
  bool needs_tasks = true;
  std::uint32_t sound_servers = 0;  // These are in rotation, or requests wait for their planned return.
  // The example of the next four is a task's name. The first three are in rotation.
  Trouble hung{};
  Trouble unready{};
  Trouble failing{};  // These servers count as sound too.
  Trouble ejected{};
  std::uint32_t tasks_out_by_hand = 0;
  Trouble idle_tasks{};  // These tasks are alive, and out of rotation for another reason than an operator's wish.

  sidecar::ErrorSpell::Level errors = sidecar::ErrorSpell::Level::kNone;
  bool has_just_served = false;  // True if the last request has succeeded, and is recent.
  std::uint64_t requests = 0;    // This and the next two count since the errors began.
  std::uint64_t failures = 0;
  std::uint64_t failures_in_a_row = 0;
  std::string blamed_task{};  // If this is set, the task has most of the failures, although others get requests too.

  std::uint32_t recent_crashes = 0;
  std::string last_crash{};  // This describes the last crash, if it is recent or may have caused the present outage.
};

/// A service that loses this many workers within CrashLog::kRecent is degraded, even if retries hide that from clients.
inline constexpr std::uint32_t kCrashesOfDegraded = 3;

/// Leaves `since_ms` at 0.
[[nodiscard]] admin::Service judge(const ServiceFacts& facts);

}  // namespace shoal::status
