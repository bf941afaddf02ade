// SwitchWatch recognises that the step to 100% (the "switch") has itself caused an outage of both versions.
//
// The new version's route options apply from the switch on, and to the whole route. If they make every request fail,
// old tasks stand in and fail too, which looks like an outage of a common database. The way back tells the two apart:
//
//   share    50%    100%       75%
//   options  well   both fail  well        The switch is to blame.
//   outage   well   both fail  both fail   Nobody is to blame.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace shoal::share {

class SwitchWatch {
 public:
  /// Call this whenever the new version gets 100%.
  void on_switch();
  /// Call this when the rollout returns from 100% to a share at which the old version's options apply.
  void on_return(bool do_both_fail);
  /// Call this for each poll that finds the share applied, unless the new version was merely idle.
  void on_poll(Duration span, bool do_fail);

  /// Returns true if both versions failed right after the switch, and the return may still prove to have ended that.
  [[nodiscard]] bool suspects() const { return is_suspect_; }
  [[nodiscard]] bool is_evident() const;

 private:
  // These times count from the last switch or return, and leave idle polls out.
  Duration well_for_{};
  Duration failing_for_{};
  std::uint32_t failed_switches_ = 0;  // Counts the switches in a row right after which both versions failed.
  bool is_suspect_ = false;
};

}  // namespace shoal::share
