#include "config/runtime_socket.h"

#include <algorithm>
#include <array>
#include <optional>

#include "config/text.h"
#include "config/values.h"

namespace shoal::config {
namespace {

constexpr std::string_view kSocketForms =
    "write PATH, ipv4@ADDRESS:PORT, ipv6@[ADDRESS]:PORT, abns@NAME or master@PATH";
// sockaddr_un::sun_path has 108 bytes, and the first is NUL for an abstract socket.
constexpr std::size_t kAbstractNameBytesMax = 107;

bool take_front(std::string_view& text, std::string_view front) {
  if (text.substr(0, front.size()) != front) return false;
  text.remove_prefix(front.size());
  return true;
}

/// Extracts the address from a haproxy.cfg line by removing `stats socket` and options such as `level admin`. A space
/// that is not followed by a known option is treated as part of the path.
std::string_view address_in_line(std::string_view text) {
  constexpr std::array<std::string_view, 12> kOptions = {"level",   "mode",   "user", "group",
                                                         "uid",     "gid",    "name", "expose-fd",
                                                         "process", "thread", "ssl",  "severity-output"};
  text = trimmed(text);
  while (take_front(text, "stats socket ")) text = trimmed(text);
  for (std::size_t space = text.find(' '); space != std::string_view::npos; space = text.find(' ', space + 1)) {
    const std::string_view rest = text.substr(space + 1);
    const std::string_view word = rest.substr(0, rest.find(' '));
    if (std::find(kOptions.begin(), kOptions.end(), word) != kOptions.end()) return trimmed(text.substr(0, space));
  }
  return text;
}

/// Returns the ADDRESS:PORT of a TCP socket, without any prefix such as "tcp://" or "ipv4@". Returns nullopt if `text`
/// does not name a TCP socket.
std::optional<std::string_view> tcp_place(std::string_view text) {
  for (const std::string_view scheme : {"tcp://", "tcp@", "tcp4@", "tcp6@", "ip@", "ipv4@", "ipv6@"}) {
    if (take_front(text, scheme)) return text.substr(0, text.find('/'));
  }
  return Endpoint::parse(text) ? std::optional(text) : std::nullopt;
}

std::string read_tcp(std::string_view said, std::string_view place_text, RuntimeSocket& out) {
  const auto place = Endpoint::parse(place_text);
  const bool fits = place && place->port != 0 && !place->addr.is_unspecified() &&
                    (said.substr(0, 5) != "ipv4@" || place->addr.is_v4()) &&
                    (said.substr(0, 5) != "ipv6@" || !place->addr.is_v4());
  if (!fits) {
    return said.substr(0, 5) == "ipv6@" ? "is not a numeric IPv6 address with a port, such as ipv6@[::1]:9999"
                                        : "is not a numeric IPv4 address with a port, such as ipv4@127.0.0.1:9999";
  }
  out.kind = RuntimeSocket::Kind::kTcp;
  out.place = *place;
  out.text = (place->addr.is_v4() ? "ipv4@" : "ipv6@") + std::string(to_text(*place).view());
  return {};
}

}  // namespace

std::string_view without_unix_scheme(std::string_view text) {
  std::string_view rest = text;
  const bool is_unix = take_front(rest, "unix:") || take_front(rest, "unix@") || take_front(rest, "uxst@");
  if (!is_unix || rest.empty() || rest[0] != '/') return text;
  while (rest.substr(0, 2) == "//") rest.remove_prefix(1);
  return rest;
}

std::string read_runtime_socket(std::string_view text, RuntimeSocket& out) {
  out = RuntimeSocket{};
  text = without_unix_scheme(address_in_line(text));
  out.text = text;
  if (const auto place = tcp_place(text)) return read_tcp(text, *place, out);
  const std::size_t at = text.find('@');
  const std::string_view form = text.substr(0, at == std::string_view::npos || text.find('/') < at ? 0 : at);
  const std::string_view rest = form.empty() ? text : text.substr(form.size() + 1);
  if (form.empty() || form == "master") {
    out.is_master = form == "master";
    out.name = rest;
    if (rest.empty() || rest.find('/') == std::string_view::npos) {
      return "is not a path of a UNIX socket, such as /var/run/haproxy/admin.sock; " + std::string(kSocketForms);
    }
    if (rest.find("://") != std::string_view::npos)
      return "begins with " + in_quotes(rest.substr(0, rest.find("://") + 3)) + ", which shoal does not know; " +
             std::string(kSocketForms);
    return check_socket_path(rest);
  }
  if (form == "abns") {
    out.kind = RuntimeSocket::Kind::kAbstract;
    out.name = "@" + std::string(rest);
    if (rest.empty() || rest.size() > kAbstractNameBytesMax) return "names no abstract socket of 1 to 107 bytes";
    return has_control_bytes(rest) ? "has a control character in it" : std::string();
  }
  return "begins with " + in_quotes(std::string(form) + "@") + ", which shoal does not know; " +
         std::string(kSocketForms);
}

}  // namespace shoal::config
