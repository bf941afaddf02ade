// A grant is the public part of a token: its id, and what it allows. These functions interpret a grant.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "announce/trust_codec.h"

namespace shoal::trust {

using announce::Grant;
using TokenId = std::uint64_t;

/// Returns the grant that proxies use among themselves. It allows everything.
[[nodiscard]] const Grant& proxy_grant();
[[nodiscard]] inline bool is_proxy(const Grant& grant) { return grant.kind == Grant::Kind::kProxy; }

/// Returns an id of 48 bits, which users see as 12 hex digits.
[[nodiscard]] TokenId token_id_from(std::uint64_t random);
[[nodiscard]] std::string id_text(TokenId id);
[[nodiscard]] std::optional<TokenId> parse_id(std::string_view text);

[[nodiscard]] std::vector<std::string> routes_in(const Grant& grant);
/// A task's grant that names no backend allows the backends that are named after its routes.
[[nodiscard]] std::vector<std::string> backends_in(const Grant& grant);
/// An operator's grant that names no backend allows all of them.
[[nodiscard]] bool allows_backend(const Grant& grant, std::string_view backend);
/// Returns true if the grant names the route, or the route differs from a named one only by its conditions, such as
/// "[exact]". A longer path is another route, because it could take requests from another service.
[[nodiscard]] bool allows_route(const Grant& grant, std::string_view route);
[[nodiscard]] inline bool has_expired(const Grant& grant, std::int64_t unix_seconds) {
  return grant.expires_seconds != 0 && unix_seconds >= grant.expires_seconds;
}

}  // namespace shoal::trust
