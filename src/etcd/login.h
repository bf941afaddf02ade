// A user's token: which password is sent for it, and when. Each Authenticate costs etcd up to 0.1 s of a processor, and
// hundreds of tasks share a password, so one that was rejected is seldom sent again. One that has changed goes at once.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "base/time.h"

namespace shoal::etcd {

class Login {
 public:
  /// Whether Authenticate may be called with `password`. `lease_end`: of a lease that cannot be renewed without.
  [[nodiscard]] bool may_try(Instant now, std::string_view password, Instant lease_end) const;
  /// Its outcome is one of the next two, or none if the connection is lost.
  void begin(std::string_view password);
  /// The password to send.
  [[nodiscard]] std::string_view password() const { return is_fallback_ ? accepted_ : newest_; }
  /// `token` is empty where etcd has authentication off.
  void on_accepted(std::string token);
  /// True: call again at once, with the other password. The file may have been changed before etcd.
  [[nodiscard]] bool on_rejected(Instant now, std::string why, Rng& rng);

  /// A call with the present token, or without one while there is none, was answered; or refused for its token.
  /// `needs_user`: every version of etcd checks the token of such a call.
  void on_answered(bool needs_user);
  void on_token_refused(Instant now, Rng& rng);
  void on_connection_lost();

  [[nodiscard]] std::string_view token() const { return token_; }
  /// Changes with each accepted login.
  [[nodiscard]] std::uint32_t number() const { return number_; }
  /// The last login was with the password from before.
  [[nodiscard]] bool has_fallen_back() const { return has_fallen_back_; }
  /// Why the password was rejected, for as long as that matters.
  [[nodiscard]] std::string_view rejection() const { return rejection_; }

 private:
  void pause(Instant now, Duration most, Rng& rng);

  std::string newest_;        // The last one that was given.
  std::string accepted_;      // Empty: none that may still be good.
  bool is_fallback_ = false;  // Of the login that is under way.
  bool has_fallen_back_ = false;
  std::string token_;
  std::uint32_t number_ = 0;
  bool is_unused_ = false;     // No call has been answered since the login.
  std::uint32_t useless_ = 0;  // Logins in a row whose token was refused unused.
  std::string rejection_;
  Instant rejected_since_{};
  Instant paused_at_{};
  Instant retry_at_{};
};

}  // namespace shoal::etcd
