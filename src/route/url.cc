#include "route/url.h"

#include <algorithm>
#include <charconv>

#include "base/ascii.h"
#include "base/endpoint.h"
#include "route/percent.h"

namespace shoal::route {
namespace {

/// Escapes spaces, control characters and bytes above 127, as a browser does.
std::string escaped_for_request(std::string_view text) {
  return percent_encoded(text, R"(!"#$%&'()*+,-./:;<=>?@[\]^_`{|}~)");
}

bool is_ipv6_host(std::string_view text) {
  return text.find(':') != std::string_view::npos && escaped_for_request(text) == text && IpAddress::parse(text);
}

/// Parses HOST[:PORT]. It accepts some hosts that would be invalid in a route, because a wildcard route or the default
/// route can still match them.
std::string read_authority(std::string_view text, Url& out) {
  constexpr std::size_t kNameSizeMax = 253;
  if (const std::size_t colon = text.rfind(':'); colon != std::string_view::npos && !is_ipv6_host(text)) {
    const std::string_view port = text.substr(colon + 1);
    const char* const end = port.data() + port.size();
    if (!port.empty() && (std::from_chars(port.data(), end, out.port).ptr != end || out.port == 0)) {
      return "has no valid port; write a number from 1 to 65535";
    }
    text = text.substr(0, colon);
  }
  out.host = lowered(text.substr(0, text.find_last_not_of('.') + 1));
  if (is_ipv6_host(out.host)) {
    if (!out.host.starts_with('[')) out.host = "[" + out.host + "]";
    return {};
  }
  const bool is_name = std::all_of(out.host.begin(), out.host.end(), [](char c) {
    return is_ascii_letter(c) || is_ascii_digit(c) || c == '.' || c == '-' || c == '_' || c == '*';
  });
  if (is_name && !out.host.empty() && out.host[0] != '.' && out.host.size() <= kNameSizeMax) return {};
  return "has no valid host; write it as app.example.com, and other alphabets in Punycode (xn--...)";
}

}  // namespace

std::string Url::text() const {
  return (scheme.empty() ? "" : scheme + "://") + host + (port == 0 ? "" : ":" + std::to_string(port)) + path + query;
}

std::string parse_url(std::string_view text, Url& out) {
  out = {};
  text = text.substr(0, text.find('#'));
  if (const std::size_t end = text.find("://"); end < text.find_first_of("/?")) {
    out.scheme = lowered(text.substr(0, end));
    if (out.scheme == "ws" || out.scheme == "wss") out.scheme = out.scheme == "ws" ? "http" : "https";
    if (out.scheme != "http" && out.scheme != "https") return "has an unknown scheme; write http, https, ws or wss";
    text.remove_prefix(end + 3);
  }
  const std::string_view authority = text.substr(0, text.find_first_of("/?"));
  text.remove_prefix(authority.size());
  const std::string_view path = text.substr(0, text.find('?'));
  out.path = escaped_for_request(path.empty() ? "/" : path);
  out.query = escaped_for_request(text.substr(path.size()));
  return read_authority(authority.substr(authority.rfind('@') + 1), out);
}

}  // namespace shoal::route
