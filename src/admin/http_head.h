// The head of an HTTP/1 message (RFC 9112), as far as shoal's server and clients need it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/http_status.h"

namespace shoal::admin {

inline constexpr std::string_view kHttpHeadEnd = "\r\n\r\n";

/// RFC 9110 section 5.6.2.
[[nodiscard]] bool is_http_token(std::string_view text);

struct HttpField {
  std::string_view name;
  std::string_view value;  // Without the blanks around it.

  [[nodiscard]] bool is_named(std::string_view lower_case) const;
};
/// `line` without its end. Nothing unless it is NAME: VALUE, which a folded line is not.
[[nodiscard]] std::optional<HttpField> parse_http_field(std::string_view line);

/// Nothing unless it is all digits. A number that is too large becomes the largest.
[[nodiscard]] std::optional<std::uint64_t> parse_content_length(std::string_view value);

struct HttpResponseHead {
  HttpStatusLine first;
  std::optional<std::uint64_t> content_length{};  // Nothing unless there is exactly one, and it is a number.
  bool is_chunked = false;
};
/// `head` without kHttpHeadEnd. Lines that are no fields are skipped.
[[nodiscard]] std::optional<HttpResponseHead> parse_http_response_head(std::string_view head);

}  // namespace shoal::admin
