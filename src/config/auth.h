// Parses the setting proxy.auth, which defines the names that the route option `auth` can have:
//
//   staff = "basic /etc/shoal/staff.htpasswd"
//   admin = "basic alice:$5$salt$hash"
//   sso   = "forward http://127.0.0.1:4180/oauth2/auth headers=X-Auth-Request-User sign_in=/oauth2/start?rd="
//
// Each function that returns a string returns an error message, or "" on success. No message contains a password's
// hash.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "config/settings.h"

namespace shoal::config {

inline constexpr std::size_t kAuthUsersMax = 10'000;
// A slower hash is refused, because other logins wait for it. bcrypt with the cost 10 takes a little less.
inline constexpr std::int64_t kHashingMicrosecondsMax = 100'000;

/// Parses the lines of an htpasswd file, and puts its valid users into `out`, which must be empty. Reports the first
/// invalid line.
[[nodiscard]] std::string read_htpasswd(std::string_view text, std::vector<AuthUser>& out);
/// Estimates how many microseconds it takes to compare a password with this hash. Returns 0 for an unknown format.
[[nodiscard]] std::int64_t hashing_microseconds(std::string_view hash);

/// This is the settings table's callback (Setting::apply) for proxy.auth.
[[nodiscard]] std::string set_auth(const Setting& setting, const Words& words, const Destination& to);

}  // namespace shoal::config
