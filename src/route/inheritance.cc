#include "route/inheritance.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "route/protection.h"
#include "route/rows.h"
#include "route/variant_order.h"

namespace shoal::route {
namespace {

using RouteRef = const Routes::value_type*;

/// Returns the routes that differ from `place` at most in their headers, those with the most headers first.
std::vector<RouteRef> routes_at(const Routes& routes, const std::string& place) {
  std::vector<RouteRef> out = header_variants_of(routes, place);
  std::stable_sort(out.begin(), out.end(),
                   [](RouteRef a, RouteRef b) { return headers_of(a->first).size() > headers_of(b->first).size(); });
  if (const auto plain = routes.find(place); plain != routes.end()) out.push_back(&*plain);
  return out;
}

/// Returns true if `wider` matches all requests of `route`. REQUIRES: both match one request, and `route` ranks first.
bool covers_all_of(std::string_view wider, std::string_view route) {
  return path_of(wider).size() <= path_of(route).size() && (is_exact(route) || !is_exact(wider)) &&
         needs_only(headers_of(route), wider);
}

/// Returns the index of the row whose value for the option applies in place of that of rows[first]. That is another row
/// if a host only repeats the value of its wildcard, and the wildcard demands something else on a narrower path. `rows`
/// are the routes that match a request and have a value, best match first.
std::size_t deciding_row(const std::vector<RouteRef>& rows, std::size_t first, std::string_view name) {
  const auto value_of = [name](RouteRef row) { return only_option(name, row->second.options); };
  auto at = rows.begin() + static_cast<std::ptrdiff_t>(first);
  while (true) {
    const std::string& route = (*at)->first;
    const auto wider =
        std::find_if(at, rows.end(), [&](RouteRef row) { return host_of(row->first) != host_of(route); });
    const auto twin = std::find_if(wider, rows.end(), [&](RouteRef row) { return covers_all_of(row->first, route); });
    if (twin == rows.end() || value_of(*twin) != value_of(*at)) break;
    at = wider;
  }
  // A wildcard's exemption does not open a host that has a value.
  const bool demands_more = is_looser(value_of(rows[first]), value_of(*at));
  if (!demands_more || covers_all_of((*at)->first, rows[first]->first)) return first;
  return static_cast<std::size_t>(at - rows.begin());
}

/// Returns true if the options have a value for a protecting option such as auth or allow, even if it is "off".
bool states_protection(const Options& options) {
  const auto is_stated = [&options](const OptionSpec& one) {
    return one.protects && !options.values_of(one.name).empty();
  };
  return options.has_unknown_protection() || std::any_of(option_table().begin(), option_table().end(), is_stated);
}

class Inheritance {
 public:
  Inheritance(const Routes& fixed, const DemandIndexes& demands, const Routes& stated, Routes& routes)
      : fixed_(fixed), demands_(demands), stated_(stated), routes_(routes) {}

  void apply(const std::set<std::string>& protected_backends) {
    for (auto& [route, target] : routes_) {
      const bool may_inherit = protected_backends.contains(target.backend) || !header_conditions(route).empty();
      if (may_inherit) inherit(*stated_.find(route), route, target.options);
    }
    cover_paths_of_wildcards(protected_backends);
  }

 private:
  /// A Wildcard sums up a backend's routes for one wildcard host that have a path, and a value for a protection.
  struct Wildcard {
    std::set<std::string_view> paths;  // An exact path has its mark.
    Options protection;
  };

  /// Tightens `options` for those requests of `original` that `route` describes. The two differ only for a copy.
  void inherit(const Routes::value_type& original, std::string_view route, Options& options) const {
    const Target& target = original.second;
    if (target.options.is_on(kRedirectTo)) return;
    options.tighten(protection_of(route, target.backend));
    // Any client can send a header, so a route that requires one must not be a way around another backend's password.
    const RouteRef narrowed = narrowed_route(stated_, route);
    if (narrowed == nullptr) return;
    const std::string& backend = narrowed->second.backend;
    Options inherited = protection_of(without_headers(route), backend);
    for (const OptionSpec& option : option_table()) {
      if (!option.protects || target.options.values_of(option.name).empty()) continue;
      const RouteRef setting = is_fixed(original.first, option.name)
                                   ? nullptr
                                   : demanding_setting(fixed_, without_headers(route), backend, option.name);
      inherited.put(option.name, setting == nullptr ? Values() : setting->second.options.values_of(option.name));
    }
    options.tighten(inherited);
  }

  [[nodiscard]] bool is_fixed(const std::string& route, std::string_view option) const {
    const auto fixed = fixed_.find(route);
    return fixed != fixed_.end() && !fixed->second.options.values_of(option).empty();
  }

  /// Returns the protection for the requests that `route` describes, if they go to `backend`. The route need not exist.
  [[nodiscard]] Options protection_of(std::string_view route, const std::string& backend) const {
    const std::vector<RouteRef> matches = backend_routes_covering(stated_, route, backend);
    Options out;
    for (const RouteRef row : matches) {
      if (row->second.options.has_unknown_protection()) out.tighten(row->second.options.protection());
    }
    for (const OptionSpec& option : option_table()) {
      if (option.protects) add_option(option.name, matches, out);
    }
    return out;
  }

  void add_option(std::string_view name, const std::vector<RouteRef>& matches, Options& out) const {
    std::vector<RouteRef> rows;
    std::vector<RouteRef> settings;
    for (const RouteRef row : matches) {
      if (row->second.options.values_of(name).empty()) continue;
      rows.push_back(row);
      if (is_fixed(row->first, name)) settings.push_back(row);
    }
    if (!settings.empty()) out.tighten(only_option(name, settings[deciding_row(settings, 0, name)]->second.options));
    std::set<std::size_t> applying = {0};
    for (std::size_t i = 0; i < rows.size(); ++i) {
      if (!applying.contains(i)) continue;
      const auto& [route, target] = *rows[i];
      const std::size_t deciding = deciding_row(rows, i, name);
      applying.insert(deciding);
      if (deciding == i) out.tighten(only_option(name, target.options));
      // During a deployment, another task may have the same route without a value, and so rely on a wider route's.
      if (!is_fixed(route, name) && index_of(demands_, target.backend).is_claimed_without(route, name))
        applying.insert(i + 1);
    }
  }

  /// Finds the hosts whose routes hide a path that a wildcard route protects. A route with conditions on headers can
  /// inherit from any backend, so it is listed under kAnyBackend, as every wildcard is too.
  void cover_paths_of_wildcards(const std::set<std::string>& backends) {
    constexpr std::string_view kAnyBackend = "*";
    using BackendAndHost = std::pair<std::string_view, std::string_view>;
    std::map<BackendAndHost, Wildcard> wildcards;
    std::map<BackendAndHost, std::vector<std::string_view>> hosts;
    for (const auto& [route, target] : stated_) {
      if (target.options.is_on(kRedirectTo)) continue;
      if (!header_conditions(route).empty()) hosts[{kAnyBackend, host_of(route)}].push_back(route);
      if (!backends.contains(target.backend)) continue;
      hosts[{target.backend, host_of(route)}].push_back(route);
      if (!route.starts_with('*') || path_of(route).empty() || !states_protection(target.options)) continue;
      for (const std::string_view backend : {std::string_view(target.backend), kAnyBackend}) {
        Wildcard& wildcard = wildcards[{backend, host_of(route)}];
        wildcard.paths.insert(path_with_mark(route));
        wildcard.protection.tighten(target.options.protection());
      }
    }
    for (const auto& [key, routes] : hosts) {
      std::vector<const Wildcard*> hidden;
      for (const std::string& wider : hosts_covering(key.second)) {
        const auto found = wildcards.find({key.first, wider});
        if (found != wildcards.end() && wider != key.second) hidden.push_back(&found->second);
      }
      if (cover_host(key.second, hidden)) continue;
      // Without copies, the wildcards' protection has to cover all of the backend's routes on this host.
      for (const std::string_view route : routes) {
        for (const Wildcard* wildcard : hidden) routes_.find(route)->second.options.tighten(wildcard->protection);
      }
    }
  }

  /// Returns false if the host's routes could not be copied for each path of the wildcards.
  bool cover_host(std::string_view host, const std::vector<const Wildcard*>& wildcards) {
    std::set<std::string_view> paths;  // A path sorts before the paths below it.
    for (const Wildcard* wildcard : wildcards) {
      if (wildcard->paths.size() > room_) return false;
      room_ -= wildcard->paths.size();
      paths.insert(wildcard->paths.begin(), wildcard->paths.end());
    }
    return std::all_of(paths.begin(), paths.end(),
                       [&](std::string_view path) { return copy_routes_to(std::string(host).append(path)); });
  }

  /// Copies the routes of the same host that take the requests for `place`, if one of them needs another protection
  /// there. The copies of the others keep them from losing their requests to that copy. Returns false if the copies
  /// would rank differently than the originals.
  bool copy_routes_to(const std::string& place) {
    const RouteRefs takers = routes_taking(routes_, place);
    bool is_needed = false;
    Routes copies;
    for (const RouteRef taker : takers) {
      const std::string route = place + std::string(header_conditions(taker->first));
      const std::string& original = taker->second.original;
      Target copy = copy_of(*stated_.find(original.empty() ? taker->first : original), route);
      is_needed = is_needed || copy.options.protection() != taker->second.options.protection();
      copies.emplace(route, std::move(copy));
    }
    if (!is_needed) return true;
    if (!can_be_copied(takers)) return false;
    routes_.merge(copies);
    return true;
  }

  /// Returns a target for `route` that treats requests as the wider `original` does, except for their protection.
  [[nodiscard]] Target copy_of(const Routes::value_type& original, std::string_view route) const {
    Target out = narrowed_copy(original, route);
    if (out.options.is_on(kRedirectTo)) return out;
    // The wildcard's value for this path may take the place of the original's.
    const Options protection = protection_of(route, out.backend);
    for (const OptionSpec& option : option_table()) {
      if (protection.is_on(option.name)) out.options.put(option.name, protection.values_of(option.name));
    }
    inherit(original, route, out.options);
    return out;
  }

  const Routes& fixed_;
  const DemandIndexes& demands_;
  const Routes& stated_;  // These are the routes before they have inherited anything.
  Routes& routes_;
  std::size_t room_ = kRoutesMax;  // This many more paths may be examined for copies.
};

}  // namespace

void inherit_protection(const Routes& fixed, const DemandIndexes& demands, const Routes& stated, Routes& routes) {
  std::set<std::string> backends;
  for (const auto& [route, target] : routes) {
    if (target.options.is_protected()) backends.insert(target.backend);
  }
  Inheritance(fixed, demands, stated, routes).apply(backends);
}

RouteRefs backend_routes_covering(const Routes& routes, std::string_view route, std::string_view backend) {
  const std::vector<std::string> headers = headers_of(route);
  RouteRefs out;
  for (const std::string& place : routes_covering(route)) {
    for (const RouteRef row : routes_at(routes, place)) {
      const bool is_served = row->second.backend == backend && !row->second.options.is_on(kRedirectTo);
      if (is_served && needs_only(headers, row->first)) out.push_back(row);
    }
  }
  return out;
}

Options only_option(std::string_view name, const Options& options) {
  Options out;
  out.put(name, options.values_of(name));
  return out;
}

RouteRefs routes_taking(const Routes& routes, std::string_view place) {
  RouteRefs out;
  std::set<std::string_view> conditions;
  for (const std::string& wider : routes_covering(place)) {
    if (host_of(wider) != host_of(place)) break;
    for (const RouteRef row : routes_at(routes, wider)) {
      if (conditions.insert(header_conditions(row->first)).second) out.push_back(row);
    }
    if (routes.contains(wider)) break;
  }
  return out;
}

bool can_be_copied(const RouteRefs& takers) {
  std::set<std::string_view> places_with_headers;
  for (const RouteRef row : takers) {
    if (!header_conditions(row->first).empty()) places_with_headers.insert(without_headers(row->first));
  }
  return places_with_headers.size() <= 1;
}

Target narrowed_copy(const Routes::value_type& original, std::string_view route) {
  Target out = original.second;
  if (out.original.empty() && route != original.first) out.original = original.first;
  if (out.options.is_on(kRedirectTo)) return out;
  if (out.options.strips_prefix() && !out.options.is_on(kStripOnly)) {
    out.options.put(kStripOnly, {std::string(path_of(original.first)) + "/"});
  }
  out.options.put(kAddSlash, {});
  if (std::string redirect = out.options.value_of(kRedirect); redirect.ends_with("/*")) {
    redirect.insert(redirect.size() - 2, path_of(route).substr(path_of(original.first).size()));
    out.options.put(kRedirect, {redirect});
  }
  return out;
}

const Routes::value_type* demanding_setting(const Routes& fixed, std::string_view route, std::string_view backend,
                                            std::string_view option) {
  for (const RouteRef row : backend_routes_covering(fixed, route, backend)) {
    if (!row->second.options.values_of(option).empty()) return row->second.options.is_on(option) ? row : nullptr;
  }
  return nullptr;
}

const Routes::value_type* serving_route(const Routes& routes, std::string_view route) {
  for (const std::string& place : routes_covering(route)) {
    if (const auto found = routes.find(place); found != routes.end()) return &*found;
  }
  return nullptr;
}

std::vector<std::string> paths_taken_from_wildcards(const Routes& wildcards, const Routes& routes,
                                                    std::string_view route) {
  std::vector<std::string> out;
  if (without_conditions(route) != route) return out;
  for (const std::string& wider : hosts_covering(host_of(route))) {
    if (wider == host_of(route)) continue;
    for (const auto& row : rows_starting_with(wildcards, wider + std::string(path_of(route)) + "/")) {
      std::string place = std::string(host_of(route)).append(path_with_mark(row.first));
      const RouteRef taker = serving_route(routes, place);
      if (taker != nullptr && taker->first == route) out.push_back(std::move(place));
    }
  }
  return out;
}

const Routes::value_type* narrowed_route(const Routes& routes, std::string_view route) {
  if (header_conditions(route).empty()) return nullptr;
  const RouteRef wider = serving_route(routes, route);
  // A route on a named host does not narrow the default route, which belongs to another service.
  return wider != nullptr && wider->first == kAnyHost && host_of(route) != kAnyHost ? nullptr : wider;
}

}  // namespace shoal::route
