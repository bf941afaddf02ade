#include "etcd/login.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"

namespace shoal::etcd {
namespace {

// The delay before a rejected password is retried is a quarter of the time since the first rejection, clamped to this
// range and then randomly shortened by up to half. Retries must be rare because each costs etcd a bcrypt hash, which
// took 60 to 100 ms on etcd 3.4.23.
constexpr Duration kLoginPause = 15s;
constexpr Duration kLoginPauseMost = 60s;
constexpr Duration kLoginPauseLeast = 500ms;  // This minimum delay applies even if a lease is about to expire.
// We back off only after more than this many fresh tokens in a row are refused. A few refusals are normal, because any
// change to an etcd user or role invalidates all JWT tokens, and operators often make several changes in a row.
constexpr std::uint32_t kUselessLoginsFree = 2;

}  // namespace

bool Login::may_try(Instant now, std::string_view password, Instant lease_end) const {
  if (now >= retry_at_ || password != newest_) return true;
  // If a lease depends on the login, retry early: halfway between the start of the backoff and the lease's expiry.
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
  // The old password was rejected too. Retry the new password, since etcd may have switched to it between the two
  // calls.
  if (was_fallback) return true;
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
  // Keep a JWT (it has two dots). It is valid on every etcd member, so the clients of a failed member need not all log
  // in again. Discard etcd's "simple" kind of token: each member expires it independently, and a member restored from a
  // backup would wait forever for the raft index in the token.
  if (std::count(token_.begin(), token_.end(), '.') != 2) token_.clear();
  is_unused_ = false;
}

void Login::pause(Instant now, Duration most, Rng& rng) {
  paused_at_ = now;
  retry_at_ = now + most - rng.below(most / 2);
}

}  // namespace shoal::etcd
