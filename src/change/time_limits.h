// TimeLimits adds up the timeouts that apply to a task's start, renewal or stop. systemd and `shoal renew` are told the
// result, so that their own timeouts do not cut short what the task's settings allow.
#pragma once

#include "base/time.h"
#include "config/config.h"
#include "task/supervisor.h"

namespace shoal::change {

/// Returns how long a renewal may last from its request, including the wait for an earlier one.
[[nodiscard]] Duration renewal_limit(const config::Config& config);

class TimeLimits {
 public:
  TimeLimits(const config::Config& config, const task::Supervisor& supervisor)
      : config_(config), supervisor_(supervisor) {}

  /// Call this when a step of the first start begins. Restarts do not count, so a crash loop still fails the start.
  void on_start_step(Instant now, Duration timeout);
  void on_ready() { start_until_ = {}; }
  void on_renewal_request(Instant now) { renewal_until_ = now + renewal_limit(config_); }

  /// Returns the latest end of what the task is doing, or a time in the past if it only serves.
  [[nodiscard]] Instant busy_until(bool is_renewing) const;

 private:
  const config::Config& config_;
  const task::Supervisor& supervisor_;
  Instant start_until_{};
  Instant renewal_until_{};
};

}  // namespace shoal::change
