#include "etcd/login.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"

namespace shoal::etcd {
namespace {

// After a rejection: a quarter of the time that it has lasted, between these.
constexpr Duration kLoginPause = 15s;
constexpr Duration kLoginPauseMost = 60s;
constexpr Duration kLoginPauseLeast = 500ms;  // However little is left of a lease.
// Each change of any user or role makes all signed tokens old, and such changes come in series.
constexpr std::uint32_t kUselessLoginsFree = 2;

}  // namespace

bool Login::may_try(Instant now, std::string_view password, Instant lease_end) const {
  if (now >= retry_at_ || password != newest_) return true;
  // Half of what was left of the lease has passed.
  return lease_end != kNever && now < lease_end && now - paused_at_ >= std::max(lease_end - now, kLoginPauseLeast);
}

void Login::begin(std::string_view password) {
  newest_ = password;
  is_fallback_ = false;
  retry_at_ = {};
}

void Login::on_accepted(std::string token) {
  if (!is_fallback_ && !token.empty()) accepted_ = newest_;
  has_fallen_back_ = is_fallback_;
  token_ = std::move(token);
  ++number_;
  is_unused_ = true;
  rejection_.clear();
}

bool Login::on_rejected(Instant now, std::string why, Rng& rng) {
  const bool was_fallback = is_fallback_;
  is_fallback_ = !was_fallback && !accepted_.empty() && accepted_ != newest_;
  if (is_fallback_) return true;
  accepted_.clear();
  if (was_fallback) return true;  // etcd may have changed to the new password between the two calls.
  if (rejection_.empty()) rejected_since_ = now;
  rejection_ = std::move(why);
  pause(now, std::clamp((now - rejected_since_) / 4, kLoginPause, kLoginPauseMost), rng);
  return false;
}

void Login::on_answered(bool needs_user) {
  if (!rejection_.empty() && !needs_user) return;
  rejection_.clear();
  is_unused_ = false;
  useless_ = 0;
  retry_at_ = {};
}

void Login::on_token_refused(Instant now, Rng& rng) {
  token_.clear();
  if (!std::exchange(is_unused_, false) || ++useless_ <= kUselessLoginsFree) return;
  pause(now, wait_after(useless_ - kUselessLoginsFree - 1, kLoginPauseLeast, kLoginPause), rng);
}

void Login::on_connection_lost() {
  // A JWT is good at every member, which spares them a login of each client of a member that is lost. A simple token
  // is not worth trying: each member lets it expire by itself, and a restored one waits for its raft index for ever.
  if (std::count(token_.begin(), token_.end(), '.') != 2) token_.clear();
  is_unused_ = false;
}

void Login::pause(Instant now, Duration most, Rng& rng) {
  paused_at_ = now;
  retry_at_ = now + most - rng.below(most / 2);
}

}  // namespace shoal::etcd
