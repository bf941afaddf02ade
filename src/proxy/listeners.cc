#include "proxy/listeners.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/hash.h"
#include "base/words.h"
#include "haproxy/words.h"
#include "proxy/own_lines.h"

namespace shoal::proxy {
namespace {

/// Parses an address as HAProxy writes it: [FAMILY@][IP]:PORT, where an IPv6 address needs no brackets.
std::optional<Endpoint> read_bind_address(std::string_view text) {
  const std::string_view family = text.find('@') == std::string_view::npos ? "tcp" : take_until(text, '@');
  const std::size_t colon = text.rfind(':');
  std::uint16_t port = 0;
  if (!haproxy::is_one_of(family, "tcp tcp4 tcp6 ipv4 ipv6") || colon == std::string_view::npos ||
      !haproxy::parse_number(text.substr(colon + 1), port) || port == 0) {
    return std::nullopt;
  }
  std::string_view host = text.substr(0, colon);
  if (host.empty() || host == "*") host = family.ends_with('6') ? "::" : "0.0.0.0";
  const std::optional<IpAddress> address = IpAddress::parse(host);
  return address ? std::optional(Endpoint{*address, port}) : std::nullopt;
}

bool has_bind_option(const haproxy::ConfigLine& line, std::string_view options) {
  return std::any_of(line.words.begin(), line.words.end(),
                     [options](const std::string& word) { return haproxy::is_one_of(word, options); });
}

/// Whether a listener on :: takes IPv4 too depends on the host, unless it has `v6only`. Linux's default is assumed.
bool covers_address(const Listener& listener, const IpAddress& other) {
  const IpAddress& own = listener.address.addr;
  if (!own.is_unspecified()) return same_host(own, other);
  return other.is_v4() ? own.is_v4() || !listener.is_v6_only : !own.is_v4();
}

bool has_number(std::string_view text, std::string_view number) {
  const auto is_digit_at = [text](std::size_t at) { return at < text.size() && text[at] >= '0' && text[at] <= '9'; };
  for (std::size_t at = text.find(number); at != std::string_view::npos; at = text.find(number, at + 1)) {
    if ((at == 0 || !is_digit_at(at - 1)) && !is_digit_at(at + number.size())) return true;
  }
  return false;
}

/// Returns false if the port of a server's address comes from DNS or from the client's connection.
bool has_fixed_port(std::string_view address) {
  if (address.starts_with('/') || address.starts_with("unix@") || address.starts_with("abns")) return true;
  const std::string_view digits = address.substr(address.rfind(':') + 1);
  std::uint16_t port = 0;
  return !digits.starts_with('+') && haproxy::parse_number(digits, port) && port != 0;
}

/// Returns `line` with `socket` in the place of `address`, if it is a line that binds that address.
std::string with_parked_address(std::string_view line, const Endpoint& address, const std::string& socket) {
  std::string_view rest = line;
  const std::string_view keyword = take_word(rest);
  if (keyword != "bind" && (keyword != "stats" || take_word(rest) != "socket")) return std::string(line);
  std::string out(line.substr(0, line.size() - rest.size()));
  char separator = ' ';
  bool is_found = false;
  for (const std::string& text : haproxy::split_list(take_word(rest), ',')) {
    const bool is_it = read_bind_address(text) == address;
    is_found = is_found || is_it;
    out.append(1, std::exchange(separator, ',')).append(is_it ? socket : text);
  }
  return is_found ? out.append(" mode 600 ").append(rest).append(" ").append(kClosedComment) : std::string(line);
}

}  // namespace

std::vector<Listener> listeners_of(const haproxy::Configuration& config) {
  std::vector<Listener> out;
  for (const haproxy::ConfigSection& section : config.sections()) {
    if (config.find(section, "disabled") != nullptr) continue;
    for (const haproxy::ConfigLine& line : section.lines) {
      const bool is_socket = section.kind == haproxy::SectionKind::kGlobal && line.starts_with("stats socket");
      if (!is_socket && !line.starts_with("bind")) continue;
      if (!line.is_certain || has_bind_option(line, "interface namespace transparent")) continue;
      for (const std::string& text : haproxy::split_list(line.word(is_socket ? 2 : 1), ',')) {
        const std::optional<Endpoint> address = read_bind_address(text);
        if (!address) continue;
        // The user's lines for the generated frontend come after its rules, and so after its own `bind` lines.
        const auto is_earlier_rule = [&line](const haproxy::ConfigLine& other) {
          return other.number < line.number && !other.starts_with("bind");
        };
        const bool is_generated =
            section.name == "shoal_www" && std::none_of(section.lines.begin(), section.lines.end(), is_earlier_rule);
        out.push_back({*address, has_bind_option(line, "v6only"), section.header.text(), is_generated,
                       has_bind_option(line, "ssl")});
      }
    }
  }
  return out;
}

bool exclude_each_other(const Listener& one, const Listener& other) {
  return one.address.port == other.address.port &&
         (covers_address(one, other.address.addr) || covers_address(other, one.address.addr));
}

bool may_connect_to(const haproxy::Configuration& config, std::uint16_t port) {
  const std::string number = std::to_string(port);
  for (const haproxy::ConfigSection& section : config.sections()) {
    for (const haproxy::ConfigLine& line : section.lines) {
      if (line.starts_with("bind") || line.starts_with("stats socket")) continue;
      // In a `peers` section, a server without an address stands for that section's own `bind`.
      if (line.starts_with("server") && line.word(2).empty()) continue;
      const bool is_template = line.starts_with("server-template");
      if ((is_template || line.starts_with("server")) && !has_fixed_port(line.word(is_template ? 3 : 2))) return true;
      const bool is_computed = line.mentions("set-dst-port") || line.starts_with("option transparent");
      if (is_computed || has_number(line.text(), number)) return true;
    }
  }
  return false;
}

bool park_listener(Lines& lines, const Listener& listener, const std::string& directory) {
  std::string_view header = listener.section;
  // In other sections, such as `peers`, HAProxy itself connects to the address that it binds.
  if (listener.is_generated || !haproxy::is_one_of(take_word(header), "frontend listen global")) return false;
  // The name is short, because HAProxy limits the length of the path.
  const std::uint64_t name = hash64(as_bytes(to_text(listener.address).view())) % 1'000'000;
  const std::string socket = "unix@" + directory + "/off" + std::to_string(name) + ".sock";
  bool is_parked = false;
  for (auto& [place, text] : lines) {
    std::string changed;
    for (std::string_view rest = text; !rest.empty();) {
      const std::string_view line = take_until(rest, '\n');
      const std::string parked = with_parked_address(line, listener.address, socket);
      is_parked = is_parked || parked != line;
      changed.append(changed.empty() ? "" : "\n").append(parked);
    }
    text = changed;
  }
  return is_parked;
}

}  // namespace shoal::proxy
