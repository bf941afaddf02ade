// Checks a request for a new token, and makes that token.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "admin/tokens.h"
#include "trust/token.h"

namespace shoal::trust {

struct IssuedToken {
  Grant grant;
  admin::NewToken description;
};

/// `random` determines the token's id. The seeds of `way` are used if the request names none.
[[nodiscard]] Result<IssuedToken> issue_token(std::string_view root, const admin::TokenRequest& request, Way way,
                                              std::uint64_t random, std::int64_t unix_seconds);

}  // namespace shoal::trust
