#include "route/foreign_placeholders.h"

#include <algorithm>
#include <cstddef>

#include "base/ascii.h"
#include "base/words.h"
#include "route/route.h"

namespace shoal::route {
namespace {

struct Substitute {
  std::string_view words;  // A placeholder whose name has one of these words stands for what `offer` gives the worker.
  std::string_view offer;
};

// The first row that matches wins, because {remote_host} is an address and {server_port} is no host.
constexpr Substitute kSubstitutes[] = {
    {"upstream", ""},
    {"remote client src for ip", "the client's address in X-Real-IP and X-Forwarded-For"},
    {"port", "the port in X-Forwarded-Port"},
    {"scheme proto https ssl", "the scheme in X-Forwarded-Proto"},
    {"host hostport server", "the host in Host and X-Forwarded-Host"},
    {"uuid id", "an id for the request in X-Request-ID"},
    {"uri path pathq query args url", "the path and the query, and a stripped prefix in X-Forwarded-Prefix"},
    {"header hdr fhdr http", "the client's own headers"},
};

/// Returns the length of the name at the start of `text`, which may also have the characters in `marks`.
std::size_t leading_name_size(std::string_view text, std::string_view marks) {
  const auto is_allowed = [marks](char c) {
    return is_ascii_letter(c) || is_ascii_digit(c) || marks.find(c) != std::string_view::npos;
  };
  if (text.empty() || is_ascii_digit(text[0])) return 0;
  return static_cast<std::size_t>(std::find_if_not(text.begin(), text.end(), is_allowed) - text.begin());
}

const Substitute* substitute_for(std::string_view placeholder) {
  const std::string name = lowered(placeholder);
  for (const Substitute& row : kSubstitutes) {
    for (std::string_view parts = name, part; !(part = take_word(parts, "{}[]()$%>._,-")).empty();) {
      for (std::string_view words = row.words; !words.empty();) {
        if (take_word(words) == part) return &row;
      }
    }
  }
  return nullptr;
}

/// Returns the length of the placeholder at the start of `text`, or 0.
std::size_t placeholder_size(std::string_view text) {
  if (text.starts_with("%[")) return text.find(']') + 1;
  const std::size_t start = text.starts_with("${") || text.starts_with("%{") ? 2 : 1;
  if (text[start - 1] == '{') {
    const std::size_t size = leading_name_size(text.substr(start), "_.->$");
    return size > 0 && text.substr(start + size).starts_with('}') ? start + size + 1 : 0;
  }
  if (text[0] != '$') return 0;
  // A price or a password's hash has dollar signs too, so the name must look like one of nginx's.
  const std::string_view name = text.substr(1, leading_name_size(text.substr(1), "_"));
  const bool is_variable =
      name == lowered(name) && (name.find('_') != std::string_view::npos || substitute_for(name) != nullptr);
  return is_variable ? name.size() + 1 : 0;
}

}  // namespace

std::string_view foreign_placeholder_in(std::string_view text) {
  for (; !text.empty(); text.remove_prefix(1)) {
    if (const std::size_t size = placeholder_size(text); size > 0) return text.substr(0, size);
  }
  return {};
}

PlaceholderNote placeholder_note(std::string_view name, std::string_view value) {
  if (name != kRequestHeader && name != kResponseHeader) return {};
  const std::string header(take_until(value, ':'));
  const std::string_view placeholder = foreign_placeholder_in(value);
  if (placeholder.empty()) return {};
  const Substitute* const substitute = substitute_for(placeholder);
  PlaceholderNote out{std::string(name) + " " + header + " has " + std::string(placeholder) +
                          ", which stays that very text, because shoal has no placeholders",
                      "write the value itself, or set the header with a HAProxy rule in proxy.lines"};
  if (substitute != nullptr && !substitute->offer.empty()) {
    out.fix = "remove the option, because the worker already gets " + std::string(substitute->offer);
    if (name != kRequestHeader) out.fix += ", and can set the header itself";
  }
  return out;
}

}  // namespace shoal::route
