// Leaves the reason for a worker's failure in the task's tags. Members remember the tags of a task that has left, so
// `shoal deploy` can say why a new version did not start.
#pragma once

#include <string>

#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"
#include "task/supervisor_effects.h"

namespace shoal::app {

class FailureTrace {
 public:
  FailureTrace(reactor::Loop& loop, GossipDriver& gossip);

  /// Takes each effect of the supervisor before it is carried out. Returns true if the tags must be published again.
  [[nodiscard]] bool on_effect(const task::SupervisorEffect& effect);
  /// Returns the value of admin::kFailureTag. It is empty unless a worker has failed and none has been ready since.
  [[nodiscard]] const std::string& tag() const { return tag_; }
  /// Leaves the cluster. A task that has failed at its start first gets a moment to join, or nobody would see its tags.
  /// Without gossip it stays for that moment, so that a command on this host can read them.
  void leave();

 private:
  void leave_if_seen();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  reactor::Timer timer_;
  std::string tag_;
  Instant leave_by_{};
  bool expects_exit_ = false;  // The worker's exit needs no report: shoal has ordered it, or has said why.
  bool is_stop_requested_ = false;
  bool was_ready_ = false;
};

}  // namespace shoal::app
