// LeaseWait decides whether to stop waiting for a task (the parent process of the user's server) to renew a long etcd
// lease. It does no I/O.
//
// If a task's address may have passed to another program, its server stays out of rotation until the task proves that
// it is alive by renewing its lease. That can take many minutes, but ending the wait early risks sending requests to
// the wrong service. So the wait ends early only if this server would get requests (unlike an idle backup, for
// example), and the backend has fewer usable servers than its "floor" (the percentage in haproxy.removal_floor).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "share/rule.h"
#include "sidecar/policy/decide.h"

namespace shoal::sidecar {

/// Preference lists the kinds of tasks in the order in which a backend uses them. A kChosen task's version has a share
/// of the requests, and a kStandby task's version has 0%.
enum class Preference : std::uint8_t { kChosen, kStandby, kBackup, kRolledBack };

[[nodiscard]] Preference preference_of(const BackendPolicy& policy, share::Side side, bool is_backup);

/// Call add() for each of the backend's tasks that wants requests, including the waiting tasks. Then call ends_for().
class LeaseWait {
 public:
  /// The floor is capped at this percentage here. Operators raise the floor to keep known servers in rotation, not to
  /// admit unconfirmed ones. With a floor of 100%, one waiting task would put the backend below it, so no task would
  /// ever wait.
  static constexpr std::uint32_t kFloorPercentMax = 50;

  /// `is_usable` is true if the task's address is reachable and the task is not waiting for a renewal.
  void add(Preference preference, bool is_usable);
  /// Returns true if a waiting task of this kind should enter rotation without a renewal.
  [[nodiscard]] bool ends_for(Preference preference, std::uint32_t floor_percent) const;

 private:
  struct Tasks {
    std::uint32_t all = 0;
    std::uint32_t usable = 0;
  };
  [[nodiscard]] const Tasks& of(Preference preference) const { return tasks_[static_cast<std::size_t>(preference)]; }

  std::array<Tasks, static_cast<std::size_t>(Preference::kRolledBack) + 1> tasks_{};
};

}  // namespace shoal::sidecar
