// Parses the status line and headers of HTTP/1 messages (RFC 9112), as far as shoal's server and clients need them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/http_status.h"

namespace shoal::admin {

inline constexpr std::string_view kHttpHeadEnd = "\r\n\r\n";

/// Returns true if `text` is a token as defined in RFC 9110 section 5.6.2.
[[nodiscard]] bool is_http_token(std::string_view text);

struct HttpField {
  std::string_view name;
  std::string_view value;  // Surrounding spaces and tabs are trimmed.

  [[nodiscard]] bool is_named(std::string_view lower_case) const;
};
/// Parses a header line, given without its CRLF. Returns nullopt unless the line has the form NAME: VALUE, so folded
/// continuation lines are rejected.
[[nodiscard]] std::optional<HttpField> parse_http_field(std::string_view line);

/// Returns nullopt unless `value` consists only of digits. A number that overflows is clamped to UINT64_MAX.
[[nodiscard]] std::optional<std::uint64_t> parse_content_length(std::string_view value);

struct HttpResponseHead {
  HttpStatusLine first;
  // This is set only if the response has exactly one Content-Length header, with a numeric value.
  std::optional<std::uint64_t> content_length{};
  bool is_chunked = false;
};
/// `head` must not include the final kHttpHeadEnd. Malformed header lines are skipped.
[[nodiscard]] std::optional<HttpResponseHead> parse_http_response_head(std::string_view head);

}  // namespace shoal::admin
