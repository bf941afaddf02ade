// Parses a URL as people type or paste it, and keeps the parts that a client would send to a proxy.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace shoal::route {

struct Url {
  std::string scheme;      // The scheme is "http" or "https", or empty if the URL has none.
  std::string host;        // The host is in lower case, without a trailing dot. An IPv6 address is in brackets.
  std::uint16_t port = 0;  // The port is 0 if the URL has none.
  std::string path;        // The path begins with a slash, and has only printable ASCII.
  std::string query;       // The query is empty, or begins with a question mark.

  [[nodiscard]] std::string text() const;
  friend bool operator==(const Url&, const Url&) = default;
};

/// Returns an error message that suggests a fix, or an empty string on success. Drops any user name, password and
/// fragment.
[[nodiscard]] std::string parse_url(std::string_view text, Url& out);

}  // namespace shoal::route
