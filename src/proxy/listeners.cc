#include "proxy/listeners.h"

#include <algorithm>
#include <optional>

#include "base/words.h"
#include "haproxy/words.h"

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
        out.push_back({*address, has_bind_option(line, "v6only"), section.header.text(), is_generated});
      }
    }
  }
  return out;
}

bool exclude_each_other(const Listener& one, const Listener& other) {
  return one.address.port == other.address.port &&
         (covers_address(one, other.address.addr) || covers_address(other, one.address.addr));
}

}  // namespace shoal::proxy
