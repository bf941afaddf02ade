#include "config/proxy.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/ascii.h"
#include "base/check.h"
#include "base/words.h"
#include "config/https.h"
#include "config/limits.h"
#include "config/route_advice.h"
#include "config/route_options.h"
#include "config/text.h"
#include "config/values.h"
#include "haproxy/config/config_template.h"
#include "haproxy/config/grace_line.h"
#include "route/claims.h"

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

/// Warns of routes that look like the patterns of a web framework.
template <typename Routes, typename NameOf>
void warn_of_parameters(const Routes& routes, NameOf name_of, const char* key, Loaded& loaded) {
  for (const auto& one : routes) {
    const std::string& route = name_of(one);
    if (!route::has_parameter(route)) continue;
    return loaded.warn(key, in_quotes(route) +
                                " matches only that very text, because routes have no parameters; write " +
                                route.substr(0, route.find("/:")) + ", which covers all paths below it");
  }
}

/// The backends of tasks inherit from a section that sets these keywords again, after the user's `defaults`.
void warn_of_overridden_defaults(Loaded& loaded) {
  const auto found = loaded.config.proxy.lines.find("defaults");
  if (found == loaded.config.proxy.lines.end()) return;
  for (std::string_view rest = found->second; !rest.empty();) {
    std::string_view line = take_until(rest, '\n');
    const std::string keyword(take_word(line));
    if (keyword != "balance" && keyword != "http-reuse" && keyword != "retry-on") continue;
    loaded.warnings.push_back({{},
                               "proxy.lines.defaults",
                               "proxy.lines.defaults: `" + keyword +
                                   "` has no effect on the backends of tasks; write it in proxy.lines.backend"});
  }
}

void warn_of_grace(Loaded& loaded) {
  for (const auto& [place, lines] : loaded.config.proxy.lines) {
    if ((place != "global" && place != "sections") || !haproxy::has_grace_line(lines)) continue;
    const std::string key = std::string(kLinesKeyPrefix).append(place);
    loaded.warnings.push_back(
        {{}, key, key + ": the line `grace` is left out, because requests would fail at each reload; remove it"});
  }
}

void check_fixed_routes(Loaded& loaded) {
  const Proxy& proxy = loaded.config.proxy;
  warn_of_parameters(
      proxy.routes, [](const auto& row) -> const std::string& { return row.first; }, "proxy.routes", loaded);
  advise_on_options(proxy.routes, "proxy.routes", loaded);
  for (const auto& [route, target] : proxy.routes) {
    route::Options of_proxy = target.options;
    of_proxy.put(route::kOwnStrip, {});
    if (!proxy.is_on && (route::needs_proxy(route) || !of_proxy.pairs().empty())) {
      return loaded.refuse("proxy.routes",
                           in_quotes(route) + " needs `shoal proxy`; a sidecar knows only plain routes and strip");
    }
    for (const std::string& name : target.options.values_of(route::kAuth)) {
      if (name == route::kOff || proxy.auth.contains(name) || !loaded.errors.empty()) continue;
      return loaded.refuse("proxy.routes",
                           in_quotes(route) + " has auth=" + name + ", which proxy.auth does not define");
    }
  }
}

std::string_view variable_in(const Sources& sources, std::string_view name) {
  for (const std::string_view variable : sources.environment) {
    if (variable.starts_with(name) && variable.substr(name.size()).starts_with("=/"))
      return variable.substr(name.size() + 1);
  }
  return {};
}

std::string state_dir(const Sources& sources) {
  const std::string_view state = variable_in(sources, "XDG_STATE_HOME");
  const std::string_view home = variable_in(sources, "HOME");
  if (sources.is_root || (state.empty() && home.empty())) return "/var/lib/shoal";
  return (state.empty() ? std::string(home) + "/.local/state" : std::string(state)) + "/shoal";
}

void fill_proxy_defaults(const Sources& sources, Loaded& loaded) {
  Config& config = loaded.config;
  Proxy& proxy = config.proxy;
  if (proxy.dir.empty()) proxy.dir = state_dir(sources) + "/proxy";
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

std::string read_routes(const Words& words, Service& out) {
  out.routes.clear();
  out.written_routes.clear();
  for (const std::string& word : words) {
    std::string parsed;
    if (const std::string wrong = route::parse_route(word, parsed); !wrong.empty())
      return in_quotes(word) + " " + wrong;
    if (std::find(out.routes.begin(), out.routes.end(), parsed) != out.routes.end()) continue;
    out.routes.push_back(parsed);
    out.written_routes.push_back(word);
    if (route::joined_routes(out.routes).size() > route::kAnnouncedSizeMax) {
      return "has more than " + std::to_string(route::kAnnouncedSizeMax) +
             " characters in all; use a wildcard, or write them in the proxy's proxy.routes";
    }
  }
  return {};
}

std::string check_map_path(std::string_view text) {
  if (!text.empty() && is_plain_text(text, "/._-+@~=")) return check_file_path(text);
  return "has a character that HAProxy would misread; use only A-Z a-z 0-9 / . _ - + @ ~ =";
}

std::string set_routes(const Setting& /*setting*/, const Words& words, const Destination& to) {
  return read_routes(words, to.config.task.unnamed);
}

std::string set_strip_prefix(const Setting& /*setting*/, const Words& words, const Destination& to) {
  return to.config.task.unnamed.route_options.set(*route::find_option(route::kStripPrefix), words[0]);
}

std::string set_fixed_routes(const Setting& /*setting*/, const Words& words, const Destination& to) {
  if (std::string wrong = check_entry_count(words.size(), route::kRoutesMax); !wrong.empty()) return wrong;
  to.config.proxy.routes.clear();
  std::set<std::string_view> backends;
  for (const std::string& word : words) {
    std::string_view rest = word;
    const std::string_view text = take_word(rest);
    const std::string_view backend = take_word(rest);
    route::Options options;
    const std::string wrong_option = read_fixed_options(rest, options);
    std::vector<route::ClaimedRoute> claimed;
    if (const std::string wrong = route::add_claims(text, options, claimed); !wrong.empty()) {
      return in_quotes(text) + " " + wrong;
    }
    if (backend.empty() || backend.find('=') != std::string_view::npos) return in_quotes(word) + " " + kIsNoFixedRoute;
    if (!wrong_option.empty()) return in_quotes(word) + ": " + wrong_option;
    if (const std::string wrong = check_pool_name(backend); !wrong.empty()) return in_quotes(backend) + " " + wrong;
    if (backend.starts_with(route::kReservedPrefix)) return in_quotes(backend) + " is reserved; choose another name";
    for (const auto& [route, its_options] : claimed) {
      const route::Target target = route::target_for(route, backend, its_options);
      if (!to.config.proxy.routes.emplace(route, target).second) return "has the route " + in_quotes(route) + " twice";
    }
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

std::string default_trust_dir(const Sources& sources) {
  // systemd names the unit's own directory here, which may be the only one that the sidecar can write.
  std::string_view of_unit = variable_in(sources, "STATE_DIRECTORY");
  return (of_unit.empty() ? state_dir(sources) : std::string(take_until(of_unit, ':'))) + "/trust";
}

std::string default_cache_dir(const Sources& sources) {
  // A task does not use its unit's STATE_DIRECTORY, because that belongs to the worker, which may need it empty.
  std::string_view of_unit = variable_in(sources, "CACHE_DIRECTORY");
  const std::string_view cache = of_unit.empty() ? variable_in(sources, "XDG_CACHE_HOME") : take_until(of_unit, ':');
  if (!cache.empty()) return std::string(cache) + "/shoal";
  const std::string_view home = variable_in(sources, "HOME");
  if (sources.is_root) return "/var/cache/shoal";
  return home.empty() ? "" : std::string(home) + "/.cache/shoal";
}

void settle_proxy(const Sources& sources, Loaded& loaded) {
  Config& config = loaded.config;
  if (config.role == Role::kSidecar && config.haproxy.route_map.empty()) {
    for (const char* key : {"proxy.domains", "proxy.routes"})
      loaded.warn(key, "has no effect: haproxy.route_map is not set");
  }
  if (config.role == Role::kSidecar && !config.haproxy.route_map.empty()) check_fixed_routes(loaded);
  if (config.role != Role::kProxy) return;
  config.role = Role::kSidecar;
  config.proxy.is_on = true;
  fill_proxy_defaults(sources, loaded);
  check_https(loaded);
  check_fixed_routes(loaded);
  warn_of_grace(loaded);
  warn_of_overridden_defaults(loaded);
  if (config.proxy.expects_proxy_protocol && config.proxy.trusted.empty() && loaded.errors.empty()) {
    loaded.refuse("proxy.proxy_protocol", "needs proxy.trusted; list the load balancer's addresses there");
  }
}

void check_routed_services(Loaded& loaded) {
  const Config& config = loaded.config;
  if (config.role == Role::kSidecar) return;
  const bool has_bare_keys = !config.etcd.endpoints.empty() && config.etcd.value != EtcdValue::kJson;
  for (const Service& service : config.task.services) {
    const bool is_only = service.name.empty();
    const char* const route_key = is_only ? "task.route" : "task.service";
    const char* const option_key = is_only ? "task.route_option" : "task.service";
    const bool has_path = std::any_of(service.routes.begin(), service.routes.end(),
                                      [](const std::string& route) { return route::path_of(route).size() > 1; });
    if (service.route_options.strips_prefix() && !has_path) {
      loaded.warn(is_only ? "task.strip_prefix" : "task.service", "has no prefix to strip: no route has a path");
    }
    if (service.route_options.is_on(route::kAddSlash) && !has_path) {
      loaded.warn(option_key, "add_slash has no effect: no route has a path");
    }
    warn_of_parameters(
        service.routes, [](const std::string& route) -> const std::string& { return route; }, route_key, loaded);
    advise_on_options(service.declaration(), option_key, loaded);
    // read_routes() has checked the size of the routes, but without their options.
    if (service.declaration().announced_size() > route::kAnnouncedSizeMax) {
      loaded.refuse(option_key,
                    "has more than " + std::to_string(route::kAnnouncedSizeMax) +
                        " characters of routes and their options; shorten them, or write them in proxy.routes");
    }
    if (has_bare_keys && (!service.declaration().empty() || service.protocol != Protocol::kHttp1)) {
      const char* const key = !service.routes.empty()          ? route_key
                              : !service.declaration().empty() ? option_key
                              : is_only                        ? "task.protocol"
                                                               : "task.service";
      return loaded.refuse(key, "cannot be said by a plain address in etcd; set etcd.value = \"json\"");
    }
  }
}

}  // namespace shoal::config
