// Pause decides whether a backend's requests wait for its chosen version, or whether another version stands in. A
// version is "chosen" if the backend's rule gives it a share of the requests. Other versions are on standby or rolled
// back. The class does no I/O.
//
// For example, v2 is chosen, v1 is on standby, and systemd restarts the only task of v2:
//
//   0.0 s   The task leaves rotation, and says that it is stopping. Requests begin to wait in HAProxy.
//   0.3 s   The task has exited. v1 may stand in at 4.3 s, unless a successor appears.
//   0.5 s   A new task of v2 is starting its worker. v1 may stand in at 24 s, or a second after that start has failed.
//   7.0 s   The new task serves, and gets the requests that have waited.
//
// Once another version stands in, nobody waits again until the chosen version has served. A crash loop therefore
// delays requests at most once.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace shoal::sidecar {

/// Describes a backend's servers. Backup servers are left out.
struct PauseServers {
  bool chosen_serves = false;     // True if a ready task of a chosen version is in rotation.
  bool chosen_can_serve = false;  // True if such a task is in rotation, or can be put there at once.
  bool other_serves = false;      // True if a version that is not chosen gets requests.
  bool has_standby = false;       // True if a version on standby could take the requests.
  bool has_rolled_back = false;   // True if a rolled-back version could take the requests.
  bool uses_keys = false;         // True if those tasks are known only from etcd, which shows no task that is starting.
};

/// Describes what the tasks of the chosen versions are doing, while none of them can serve.
struct PauseSigns {
  // This is when a task began to start its first worker, or kNever if no task is starting. A start that has failed
  // before does not count.
  Instant starting_since = kNever;
  bool is_returning = false;  // True if a task has left rotation on purpose, and wants requests to wait.
  bool is_stopping = false;   // True if a task is stopping gracefully, or has just done so.
  // True if a task is in rotation and says that it is unready, although its worker is healthy. A task does that while
  // it drains as its backend's last server (task/last_resort.h).
  bool serves_unready = false;
  bool is_unexplained = false;  // True if a task has left rotation, and may be about to say why.
  bool is_failing = false;      // True if a task's worker has failed.
  bool is_held_out = false;     // True if an operator has taken a task out of rotation.
};

/// Tracks one backend in one HAProxy. Zero-filled memory is a valid initial state.
class Pause {
 public:
  /// packaging/hold.lua lets a request wait this long at most.
  static constexpr Duration kLongestHold = 30s;

  /// Returns true if update() will read the signs, which are costly to collect.
  [[nodiscard]] bool needs_signs(const PauseServers& servers) const;
  /// Returns true if the other versions must get no requests for now. `hold` is how long HAProxy can let a request
  /// wait, and is zero if it cannot. Call this several times a second while it returns true.
  bool update(Instant now, const PauseServers& servers, const PauseSigns& signs, Duration hold);
  /// Ends the wait early, because HAProxy cannot hold more requests.
  void give_up();

 private:
  enum class Stage : std::uint8_t {
    kEmpty,  // No version can serve.
    kServing,
    kWaiting,
    kOver,  // Another version stands in, or is allowed to.
  };

  void begin(Instant now, const PauseServers& servers, const PauseSigns& signs);
  [[nodiscard]] bool is_draining(Instant now, const PauseSigns& signs);

  Stage stage_ = Stage::kEmpty;
  bool is_planned_ = false;   // This is false while the chosen version may simply have crashed.
  bool is_draining_ = false;  // True if the chosen task still serves while it drains.
  Instant empty_since_{};     // The oldest request may have waited since this time.
  Instant returning_at_{};    // PauseSigns::is_returning was last true at this time.
  Instant explained_by_{};    // A task that has left on purpose says so by this time.
  Instant awaited_until_{};   // The signs that have been seen so far justify a wait until this time.
  Instant restart_until_{};   // Until this time, the chosen version may be restarted without any sign of it.
};

}  // namespace shoal::sidecar
