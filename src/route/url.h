// Reads a URL as people type or paste it, and keeps what a client would send to a proxy.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace shoal::route {

struct Url {
  std::string scheme;      // This is "http" or "https", or empty if the text has none.
  std::string host;        // It is in lower case and has no final dot. An IPv6 address has its brackets.
  std::uint16_t port = 0;  // This is 0 if the text has none.
  std::string path;        // It begins with a slash, and has only printable ASCII.
  std::string query;       // It is empty, or begins with a question mark.

  [[nodiscard]] std::string text() const;
  friend bool operator==(const Url&, const Url&) = default;
};

/// Returns what is wrong and how to fix it, or nothing. A user name, a password and a fragment are dropped.
[[nodiscard]] std::string parse_url(std::string_view text, Url& out);

}  // namespace shoal::route
