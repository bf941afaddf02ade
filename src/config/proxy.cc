#include "config/proxy.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/ascii.h"
#include "base/check.h"
#include "base/words.h"
#include "config/https.h"
#include "config/limits.h"
#include "config/text.h"
#include "config/values.h"
#include "haproxy/config/config_template.h"

namespace shoal::config {
namespace {

constexpr std::string_view kLinesKeyPrefix = "proxy.lines.";
constexpr std::uint16_t kHttpsPort = 443;
constexpr const char* kIsNoFixedRoute = "is not a route and a backend; write it as \"app.example.com/api api\"";

std::string read_lines(std::string_view text, bool has_sections, std::string& out) {
  out.clear();
  while (!text.empty()) {
    const std::string_view line = trimmed(take_until(text, '\n'));
    std::string_view rest = line;
    const std::string_view keyword = take_word(rest);
    const bool begins_section = haproxy::begins_section(keyword);
    if (keyword.empty()) continue;
    if (line.find_first_of(std::string_view("\0\r", 2)) != std::string_view::npos) return "has a control character";
    if (begins_section && !has_sections) return "begins a section; write that in proxy.lines.sections";
    if (keyword == "defaults") return "has a `defaults` section; write its lines in proxy.lines.defaults";
    if (has_sections && out.empty() && !begins_section && keyword[0] != '#' && keyword[0] != '.') {
      return "does not begin with a section; write one, as in `backend legacy`";
    }
    out.append(out.empty() ? "" : "\n").append(has_sections && !begins_section ? "    " : "").append(line);
  }
  return {};
}

/// Parses the options that follow the backend in an entry of proxy.routes. Each option is "strip" or NAME=VALUE.
std::string read_fixed_options(std::string_view words, route::Options& out) {
  for (std::string_view word; !(word = take_word(words)).empty();) {
    if (word == route::kStripWord && !out.strips_prefix()) {
      out = route::Options(true, out.pairs());
      continue;
    }
    const std::string name(take_until(word, '='));
    const route::OptionSpec* const option = route::find_option(name);
    if (option == nullptr || name == route::kStripPrefix || word.empty()) return kIsNoFixedRoute;
    if (!out.value_of(name).empty()) return "has " + name + " twice";
    if (std::string wrong = out.set(*option, word); !wrong.empty()) return ("has " + name + ", which ").append(wrong);
  }
  return {};
}

std::string_view variable_in(const Sources& sources, std::string_view name) {
  for (const std::string_view variable : sources.environment) {
    if (variable.starts_with(name) && variable.substr(name.size()).starts_with("=/"))
      return variable.substr(name.size() + 1);
  }
  return {};
}

std::string default_proxy_dir(const Sources& sources) {
  const std::string_view state = variable_in(sources, "XDG_STATE_HOME");
  const std::string_view home = variable_in(sources, "HOME");
  if (sources.is_root || (state.empty() && home.empty())) return "/var/lib/shoal/proxy";
  return (state.empty() ? std::string(home) + "/.local/state" : std::string(state)) + "/shoal/proxy";
}

void fill_proxy_defaults(const Sources& sources, Loaded& loaded) {
  Config& config = loaded.config;
  Proxy& proxy = config.proxy;
  if (proxy.dir.empty()) proxy.dir = default_proxy_dir(sources);
  const bool has_certificates = !proxy.certificates.empty() || !config.acme.email.empty() || proxy.ca == Ca::kLocal;
  if (!loaded.is_given("proxy.https") && has_certificates) proxy.https = Endpoint{{}, kHttpsPort};
  // After an earlier error, an address may be unset merely because it failed to parse.
  if (!proxy.http && !proxy.https && loaded.errors.empty()) {
    loaded.refuse("proxy.http", "leaves nothing to listen on; set proxy.https");
  }
  if (proxy.http && proxy.https && *proxy.http == *proxy.https) {
    loaded.refuse("proxy.http", "is the address of proxy.https too; give each its own port");
  }
  if (proxy.certificates.empty()) proxy.certificates = proxy.dir + "/certificates";
  if (config.acme.dir.empty()) config.acme.dir = proxy.dir + "/acme";
  if (config.haproxy.state_file.empty()) config.haproxy.state_file = proxy.dir + "/pool.json";
  if (!loaded.is_given("gossip.snapshot_dir")) config.gossip.snapshot_dir = proxy.dir;
  // Discard any sidecar-only settings from the file or the environment. app/proxy/proxy_setup fills in the values that
  // the proxy needs.
  Haproxy& haproxy = config.haproxy;
  haproxy.mode = Mode::kRuntime;
  haproxy.method = Method::kAuto;
  haproxy.dry_run = false;
  haproxy.template_file = haproxy.config_file = haproxy.route_map = "";
  haproxy.config_paths = haproxy.reload_command = haproxy.command = {};
  if (haproxy.backend.starts_with(route::kReservedPrefix)) {
    loaded.refuse("haproxy.backend", "begins like the proxy's own sections; choose another name");
  }
}

}  // namespace

bool is_plain_text(std::string_view text, std::string_view punctuation) {
  return std::all_of(text.begin(), text.end(), [punctuation](char c) {
    return is_ascii_letter(c) || is_ascii_digit(c) || punctuation.find(c) != std::string_view::npos;
  });
}

bool is_set_by_proxy(std::string_view key) {
  constexpr std::array<std::string_view, 10> kKeys = {
      "haproxy.socket",         "haproxy.mode",    "haproxy.template", "haproxy.config_file", "haproxy.config_paths",
      "haproxy.reload_command", "haproxy.command", "haproxy.method",   "haproxy.dry_run",     "haproxy.route_map"};
  return std::find(kKeys.begin(), kKeys.end(), key) != kKeys.end();
}

std::string read_proxy_address(std::string_view text, std::optional<Endpoint>& out) {
  out.reset();
  if (text == "off") return {};
  const std::string_view port = text.substr(text.starts_with("*:") ? 2 : text.starts_with(':') ? 1 : 0);
  std::int64_t number = 0;
  out = read_integer(port, 1, 65535, number).empty() ? Endpoint{{}, static_cast<std::uint16_t>(number)}
                                                     : Endpoint::parse(text);
  return out && out->port != 0 ? "" : "is not an address to listen on; write it as 8080, 10.0.0.5:80, [::1]:80 or off";
}

std::string read_domain(std::string_view text, std::string& out) {
  if (const auto address = IpAddress::parse(text); address && !address->is_v4()) {
    return "is an IPv6 address, which cannot have a route; use a name or an IPv4 address";
  }
  if (text.starts_with("*.")) text.remove_prefix(1);
  return route::parse_host(text.substr(text.starts_with('.') ? 1 : 0), out);
}

std::string read_routes(const Words& words, std::vector<std::string>& out) {
  out.clear();
  for (const std::string& word : words) {
    std::string parsed;
    if (word == route::kAnyHost)
      return "\"*\" is the default backend's; leave out the route and the backend to join that";
    if (const std::string wrong = route::parse_route(word, parsed); !wrong.empty())
      return in_quotes(word) + " " + wrong;
    if (std::find(out.begin(), out.end(), parsed) == out.end()) out.push_back(parsed);
    if (route::joined_routes(out).size() > route::kAnnouncedSizeMax) {
      return "has more than " + std::to_string(route::kAnnouncedSizeMax) +
             " characters in all; use a wildcard, or write them in the proxy's proxy.routes";
    }
  }
  return {};
}

std::string read_route_option(std::string_view name, std::string_view text, Service& out) {
  const route::OptionSpec* const option = route::find_option(name);
  SHOAL_ASSERT(option != nullptr);
  return out.route_options.set(*option, text);
}

std::string check_map_path(std::string_view text) {
  if (!text.empty() && is_plain_text(text, "/._-+@~=")) return check_file_path(text);
  return "has a character that HAProxy would misread; use only A-Z a-z 0-9 / . _ - + @ ~ =";
}

std::string set_routes(const Setting& /*setting*/, const Words& words, const Destination& to) {
  return read_routes(words, to.config.task.unnamed.routes);
}

std::string set_route_option(const Setting& setting, const Words& words, const Destination& to) {
  return read_route_option(last_part(setting.key), words[0], to.config.task.unnamed);
}

std::string set_fixed_routes(const Setting& /*setting*/, const Words& words, const Destination& to) {
  if (std::string wrong = check_entry_count(words.size(), route::kRoutesMax); !wrong.empty()) return wrong;
  to.config.proxy.routes.clear();
  std::set<std::string_view> backends;
  for (const std::string& word : words) {
    std::string_view rest = word;
    const std::string_view text = take_word(rest);
    const std::string_view backend = take_word(rest);
    std::string parsed(route::kAnyHost);
    if (const std::string wrong = text == parsed ? "" : route::parse_route(text, parsed); !wrong.empty()) {
      return in_quotes(text) + " " + wrong;
    }
    if (backend.empty()) return in_quotes(word) + " " + kIsNoFixedRoute;
    route::Options options;
    if (std::string wrong = read_fixed_options(rest, options); !wrong.empty()) return in_quotes(word) + " " + wrong;
    if (const std::string wrong = check_pool_name(backend); !wrong.empty()) return in_quotes(backend) + " " + wrong;
    if (backend.starts_with(route::kReservedPrefix)) return in_quotes(backend) + " is reserved; choose another name";
    const route::Target target = route::target_for(parsed, backend, options);
    if (!to.config.proxy.routes.emplace(parsed, target).second) return "has the route " + in_quotes(parsed) + " twice";
    backends.insert(backend);
  }
  if (backends.size() <= route::kBackendsMax) return {};
  return "has " + std::to_string(backends.size()) + " backends; at most " + std::to_string(route::kBackendsMax) +
         " are allowed";
}

std::string set_lines(const Setting& setting, const Words& words, const Destination& to) {
  const std::string place(setting.key.substr(kLinesKeyPrefix.size()));
  return read_lines(words[0], place == "sections", to.config.proxy.lines[place]);
}

std::string set_backend_lines(const Setting& /*setting*/, const Words& words, const Destination& to) {
  return read_lines(words[0], false, to.config.proxy.lines["backend." + std::string(to.backend)]);
}

void settle_proxy(const Sources& sources, Loaded& loaded) {
  Config& config = loaded.config;
  if (config.role == Role::kSidecar && config.haproxy.route_map.empty()) {
    for (const char* key : {"proxy.domains", "proxy.routes"})
      loaded.warn(key, "has no effect: haproxy.route_map is not set");
  }
  if (config.role != Role::kProxy) return;
  config.role = Role::kSidecar;
  config.proxy.is_on = true;
  fill_proxy_defaults(sources, loaded);
  check_https(loaded);
}

void check_routed_services(Loaded& loaded) {
  const Config& config = loaded.config;
  if (config.role == Role::kSidecar) return;
  const bool has_bare_keys = !config.etcd.endpoints.empty() && config.etcd.value != EtcdValue::kJson;
  for (const Service& service : config.task.services) {
    const bool is_only = service.name.empty();
    const bool has_path = std::any_of(service.routes.begin(), service.routes.end(),
                                      [](const std::string& route) { return !route::path_of(route).empty(); });
    if (service.route_options.strips_prefix() && !has_path) {
      loaded.warn(is_only ? "task.strip_prefix" : "task.service", "has no prefix to strip: no route has a path");
    }
    // read_routes() has checked the size of the routes, but without their options.
    if (!service.route_options.pairs().empty() && service.declaration().announced_size() > route::kAnnouncedSizeMax) {
      loaded.refuse(is_only ? "task.route" : "task.service",
                    "has more than " + std::to_string(route::kAnnouncedSizeMax) +
                        " characters of routes and their options; shorten them, or write them in proxy.routes");
    }
    if (has_bare_keys && (!service.routes.empty() || service.speaks_http2())) {
      return loaded.refuse(!is_only                 ? "task.service"
                           : service.routes.empty() ? "task.protocol"
                                                    : "task.route",
                           "cannot be said by a plain address in etcd; set etcd.value = \"json\"");
    }
  }
}

}  // namespace shoal::config
