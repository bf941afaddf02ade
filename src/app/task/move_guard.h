// MoveGuard keeps a task from completing a change of its port while a sidecar (the shoal process beside HAProxy) is
// absent. That sidecar's HAProxy would keep sending requests to the old port. The change then waits for the sidecar,
// and fails harmlessly if it does not return in time.
#pragma once

#include <cstdint>
#include <string>

#include "app/control/haproxy_directory.h"
#include "base/time.h"

namespace shoal::app {

class MoveGuard {
 public:
  /// `haproxies` must outlive this object, which must stay alive until the event loop stops.
  explicit MoveGuard(HaproxyDirectory& haproxies) : haproxies_(haproxies) {}

  void on_worker_ready(bool has_own_port);
  /// Returns why the change to the new worker's port is not complete, or an empty string. Call this repeatedly once all
  /// sidecars that the task can reach have made the change.
  [[nodiscard]] const std::string& obstacle(Instant now);

 private:
  HaproxyDirectory& haproxies_;
  std::string obstacle_;
  // This counts the workers, so that a late list is not taken for that of the next change.
  std::uint32_t move_ = 0;
  Instant ask_at_ = kNever;  // This is kNever while the list is awaited, and once it has shown no absent sidecar.
};

}  // namespace shoal::app
