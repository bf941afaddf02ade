// Describes, for the router, what a task's token allows, and which token stands behind a route.
#pragma once

#include <array>
#include <charconv>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace shoal::route {

using Names = std::set<std::string, std::less<>>;

/// A Permit holds what a task's token names.
struct Permit {
  std::uint64_t token = 0;  // This is the token's id, or 0 if the proxy does not enforce tokens for the task.
  Names routes{};
  Names backends{};
  friend bool operator==(const Permit&, const Permit&) = default;
};

/// Maps the id of each revoked token to the backends that it has allowed, as far as the proxy knows them.
using RevokedTokens = std::map<std::uint64_t, Names>;

/// A Sponsor is the token whose task has last claimed a route with the options that the route has.
struct Sponsor {
  std::uint64_t token = 0;
  // This is true for a variant, such as app.example.com[x-canary:yes], if the token names only app.example.com.
  bool is_unnamed = false;

  /// Returns true if this token names a variant that the other token does not name.
  [[nodiscard]] bool outranks(const Sponsor& other) const { return token != 0 && !is_unnamed && other.is_unnamed; }
  friend bool operator==(const Sponsor&, const Sponsor&) = default;
};

/// Returns a token's id in hex, as the route map stores it.
[[nodiscard]] inline std::string token_text(std::uint64_t token) {
  std::array<char, 16> digits{};
  return {digits.begin(), std::to_chars(digits.begin(), digits.end(), token, 16).ptr};
}

/// Returns 0 unless `text` is a result of token_text().
[[nodiscard]] inline std::uint64_t parse_token_text(std::string_view text) {
  std::uint64_t token = 0;
  return std::from_chars(text.begin(), text.end(), token, 16).ptr == text.end() ? token : 0;
}

}  // namespace shoal::route
