#include "sidecar/table/crashes.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"

namespace shoal::sidecar {
namespace {

// A crash is still blamed on a backend's first health check this long after the check was due. The margin covers delays
// in HAProxy, and the time that the sidecar needs to notice the crash.
constexpr Duration kMargin = 1s;

}  // namespace

void Crashes::comes(std::uint64_t batch, std::uint32_t pool) { pools_[pool].batch = batch; }

void Crashes::checks_begin(Instant now, std::uint32_t pool, Duration first_within) {
  // Only a backend's first checks in each HAProxy process can be blamed for a crash.
  if (pools_[pool].checks_from != kNever) return;
  pools_[pool].checks_from = now;
  pools_[pool].checks_until = turn_until_ = now + first_within + kMargin;
}

void Crashes::answered(std::uint64_t batch) {
  for (Pool& pool : pools_) {
    if (pool.batch == batch) pool.fatal_servers = 0;
  }
}

void Crashes::lost(Instant now, std::uint64_t batch) {
  if (lost_at_ != kNever) return;
  lost_at_ = now;
  lost_batch_ = batch;
}

Crashes::Suspects Crashes::up_again(Instant now) {
  Suspects verdict;
  const Instant lost_at = std::exchange(lost_at_, kNever);
  const Instant died_at = std::exchange(is_on_purpose_, false) ? kNever : lost_at;
  turn_until_ = now + kBeforeChecks;
  std::uint32_t suspects = 0;
  std::uint32_t last = 0;
  const auto count = [&](auto&& is_suspect) {
    for (std::uint32_t i = 0; i < pools_.made(); ++i) {
      if (is_suspect(pools_[i])) ++suspects, last = i;
    }
  };
  const bool is_death = died_at != kNever;
  if (is_death && lost_batch_ != 0) count([&](const Pool& pool) { return pool.batch == lost_batch_; });
  const bool are_servers = suspects > 0;
  if (is_death && !are_servers) {
    count([&](const Pool& pool) { return pool.checks_from <= died_at && died_at <= pool.checks_until; });
  }
  for (Pool& pool : pools_) {
    const bool had_checks = pool.checks_from != kNever && pool.checks_until < lost_at;
    if (had_checks) pool.fatal_checks = 0;  // The previous process survived this backend's checks.
    pool.checks_from = kNever;
  }
  is_careful_ = is_careful_ || suspects > 0;
  if (suspects != 1) return verdict;
  Pool& pool = pools_[last];
  if (++(are_servers ? pool.fatal_servers : pool.fatal_checks) < kFatalTimes) return verdict;
  if (are_servers) {
    pool.out_until = now + wait_after(pool.pauses++, kPauseMin, kPauseMax);
    verdict.left_out = last;
  } else {
    pool.has_no_checks = true;
    verdict.without_checks = last;
  }
  return verdict;
}

Instant Crashes::left_out_until(Instant now, std::uint32_t pool) const {
  return now < pools_[pool].out_until ? pools_[pool].out_until : kNever;
}

}  // namespace shoal::sidecar
