// Decides whether a key in etcd goes on waiting for the renewal of a long lease. This is pure.
//
// After a doubt about its address, a key's server stays out until its lease is renewed, which may take many minutes.
// If the wait ends early, requests may reach another service at that address. So it ends only if the backend is below
// its removal floor, and this server would get requests.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "share/rule.h"
#include "sidecar/policy/decide.h"

namespace shoal::sidecar {

/// The kinds of tasks, from the most wanted to the least.
enum class Preference : std::uint8_t { kChosen, kStandby, kBackup, kRolledBack };

[[nodiscard]] Preference preference_of(const BackendPolicy& policy, share::Side side, bool is_backup);

/// Counts the tasks of one backend that ask for requests, those that wait included.
class LeaseWait {
 public:
  /// A higher floor counts as this one. Operators raise the floor to keep proven servers in rotation. At 100% a single
  /// waiting key would be below it, and so every doubted address would be opened without a proof.
  static constexpr std::uint32_t kFloorPercentMax = 50;

  /// `is_usable` says that the task's address is reachable and needs no proof.
  void add(Preference preference, bool is_usable);
  /// Returns true if the wait of a key with that preference is to end.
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
