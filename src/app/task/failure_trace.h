// FailureTrace records why the worker (the user's server) failed, in the gossip tags of its parent, the `shoal task`
// process. Other members keep a task's tags after it has left, so `shoal deploy` can report why a new version did not
// start.
#pragma once

#include <string>

#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"
#include "task/supervisor_effects.h"

namespace shoal::app {

class FailureTrace {
 public:
  FailureTrace(reactor::Loop& loop, GossipDriver& gossip);

  /// Call this with each action that task::Supervisor emits, before executing the action. Returns true if the tags must
  /// be published again.
  [[nodiscard]] bool on_effect(const task::SupervisorEffect& effect);
  /// Returns the value for admin::kFailureTag. The value is set when a worker fails, and cleared when a worker is
  /// ready.
  [[nodiscard]] const std::string& tag() const { return tag_; }
  /// Leaves the cluster. If the worker failed at startup, the task may not have joined yet, so the leave is briefly
  /// deferred until it has, and other members receive its tags. With gossip disabled, the delay lets a command on this
  /// host read the tags.
  void leave();

 private:
  void leave_if_seen();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  reactor::Timer timer_;
  std::string tag_;
  Instant leave_by_{};
  // This is true if the worker's exit must not be recorded, because shoal told the worker to stop or has already
  // recorded a failure.
  bool expects_exit_ = false;
  bool is_stop_requested_ = false;
  bool was_ready_ = false;
};

}  // namespace shoal::app
