#include "change/time_limits.h"

#include <algorithm>

#include "task/renewer.h"

namespace shoal::change {
namespace {

// A task needs up to this long to exit after its stop's budget.
constexpr Duration kExitTime = 2s;
// This covers a renewal's short waits, such as those for the sidecars and for the new worker's first answer.
constexpr Duration kShortWaits = 1min;

Duration stop_limit(const config::Config& config) {
  return task::stop_budget(config.task.drain_timeout, config.task.stop_timeout).total + kExitTime;
}

}  // namespace

Duration renewal_limit(const config::Config& config) {
  const config::Worker& worker = config.worker;
  const Duration before = worker.before.empty() ? Duration{} : worker.before_timeout + stop_limit(config);
  const Duration trial = worker.ready_timeout + worker.health_fall * (worker.health_interval + worker.health_timeout);
  const Duration probation = task::Renewer::kMoveMost + worker.probation + task::ProbationClock::kDelayMost;
  // The old worker is drained and then stopped, and each of these steps may take most of a stop's budget.
  const Duration one = before + trial + probation + 2 * stop_limit(config) + kShortWaits;
  return 2 * one;
}

void TimeLimits::on_start_step(Instant now, Duration timeout) { start_until_ = now + timeout + stop_limit(config_); }

Instant TimeLimits::busy_until(bool is_renewing) const {
  if (supervisor_.is_stopping()) return supervisor_.stop_ends_at() + kExitTime;
  return std::max(start_until_, is_renewing ? renewal_until_ : Instant{});
}

}  // namespace shoal::change
