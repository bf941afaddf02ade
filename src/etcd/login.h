// Login holds an etcd user's auth token, and decides when to authenticate and with which password. Each Authenticate
// call costs etcd up to 0.1 s of CPU time, and hundreds of tasks share a password, so a rejected password is retried
// only rarely. A changed password is tried at once.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "base/time.h"

namespace shoal::etcd {

class Login {
 public:
  /// Returns true if Authenticate may be called with `password`. `lease_end` is the expiry time of a lease that needs
  /// the login for its renewal, or kNever.
  [[nodiscard]] bool may_try(Instant now, std::string_view password, Instant lease_end) const;
  /// Starts a login. Unless the connection is lost, report its outcome with `on_accepted` or `on_rejected`.
  void begin(std::string_view password);
  /// Returns the password to send.
  [[nodiscard]] std::string_view password() const { return is_fallback_ ? accepted_ : newest_; }
  /// `token` is empty if authentication is disabled in etcd.
  void on_accepted(std::string token);
  /// Returns true if the caller should retry at once with `password()`, which has switched between the newest and the
  /// last accepted password. Both are tried because the password file may be updated before etcd is.
  [[nodiscard]] bool on_rejected(Instant now, std::string why, Rng& rng);

  /// `on_answered` reports that a call with the current token (possibly empty) got a response, and `on_token_refused`
  /// that etcd refused the token. `needs_user` is true if every version of etcd checks the token for that kind of call.
  void on_answered(bool needs_user);
  void on_token_refused(Instant now, Rng& rng);
  void on_connection_lost();

  [[nodiscard]] std::string_view token() const { return token_; }
  /// Returns the number of accepted logins.
  [[nodiscard]] std::uint32_t number() const { return number_; }
  /// Returns true if the last accepted login used the previous password instead of the newest.
  [[nodiscard]] bool has_fallen_back() const { return has_fallen_back_; }
  /// Returns why etcd rejected the password. The text is empty once a login or an authenticated call has succeeded.
  [[nodiscard]] std::string_view rejection() const { return rejection_; }

 private:
  void pause(Instant now, Duration most, Rng& rng);

  std::string newest_;        // This is the password last passed to `begin`.
  std::string accepted_;      // This is the last accepted password, or empty if there is none that may still work.
  bool is_fallback_ = false;  // True if the login in progress uses `accepted_`.
  bool has_fallen_back_ = false;
  std::string token_;
  std::uint32_t number_ = 0;
  bool is_unused_ = false;     // True if no call has got a response since the login.
  std::uint32_t useless_ = 0;  // Counts consecutive logins whose token was refused at its first use.
  std::string rejection_;
  Instant rejected_since_{};
  Instant paused_at_{};
  Instant retry_at_{};
};

}  // namespace shoal::etcd
