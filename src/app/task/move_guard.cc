#include "app/task/move_guard.h"

#include "base/safe_text.h"

namespace shoal::app {
namespace {

// Each look at the list may query other members or etcd. A longer pause would delay the end of the change.
constexpr Duration kMoveGuardPause = 500ms;

}  // namespace

void MoveGuard::on_worker_ready(bool has_own_port) {
  ++move_;
  ask_at_ = has_own_port ? Instant{} : kNever;
  obstacle_ = has_own_port ? "it is not known yet whether a sidecar is absent" : "";
}

const std::string& MoveGuard::obstacle(Instant now) {
  if (now < ask_at_) return obstacle_;
  // A sidecar that goes after this look has the new port already, so a return to the old port would strand it.
  ask_at_ = kNever;
  haproxies_.list([this, move = move_, now](const admin::Haproxies& haproxies) {
    if (move != move_) return;
    obstacle_ = haproxies.error;
    for (const admin::ListedHaproxy& haproxy : haproxies.listed) {
      if (!haproxy.is_absent) continue;
      obstacle_ =
          "the sidecar " + plain_text(haproxy.sidecar) + " is absent, and its HAProxy may still use the old port";
    }
    if (!obstacle_.empty()) ask_at_ = now + kMoveGuardPause;
  });
  return obstacle_;
}

}  // namespace shoal::app
