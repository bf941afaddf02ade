#include "admin/http_head.h"

#include <algorithm>
#include <charconv>

#include "base/ascii.h"

namespace shoal::admin {
namespace {

bool equals_in_any_case(std::string_view text, std::string_view lower_case) {
  return std::equal(text.begin(), text.end(), lower_case.begin(), lower_case.end(),
                    [](char is, char wanted) { return ascii_lower(is) == wanted; });
}

std::string_view take_http_line(std::string_view& head) {
  const std::string_view line = head.substr(0, head.find("\r\n"));
  head.remove_prefix(std::min(line.size() + 2, head.size()));
  return line;
}

}  // namespace

bool is_http_token(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return is_ascii_digit(c) || is_ascii_letter(c) ||
           std::string_view("!#$%&'*+-.^_`|~").find(c) != std::string_view::npos;
  });
}

bool HttpField::is_named(std::string_view lower_case) const { return equals_in_any_case(name, lower_case); }

std::optional<HttpField> parse_http_field(std::string_view line) {
  const std::size_t colon = line.find(':');
  if (colon == std::string_view::npos || !is_http_token(line.substr(0, colon))) return std::nullopt;
  std::string_view value = line.substr(colon + 1);
  value.remove_prefix(std::min(value.find_first_not_of(" \t"), value.size()));
  return HttpField{line.substr(0, colon), value.substr(0, value.find_last_not_of(" \t") + 1)};
}

std::optional<std::uint64_t> parse_content_length(std::string_view value) {
  if (value.empty() || !std::all_of(value.begin(), value.end(), is_ascii_digit)) return std::nullopt;
  std::uint64_t length = UINT64_MAX;
  std::from_chars(value.data(), value.data() + value.size(), length);
  return length;
}

std::optional<HttpResponseHead> parse_http_response_head(std::string_view head) {
  const std::optional<HttpStatusLine> first = parse_http_status_line(take_http_line(head));
  if (!first) return std::nullopt;
  HttpResponseHead out{*first};
  int lengths = 0;
  while (!head.empty()) {
    const std::optional<HttpField> field = parse_http_field(take_http_line(head));
    if (!field) continue;
    if (field->is_named("content-length")) {
      out.content_length = ++lengths == 1 ? parse_content_length(field->value) : std::nullopt;
    }
    if (field->is_named("transfer-encoding")) out.is_chunked = equals_in_any_case(field->value, "chunked");
  }
  return out;
}

}  // namespace shoal::admin
