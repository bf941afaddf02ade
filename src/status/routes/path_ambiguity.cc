#include "status/routes/path_ambiguity.h"

#include <algorithm>
#include <string>

#include "base/words.h"
#include "route/path_guards.h"
#include "route/percent.h"

namespace shoal::status {
namespace {

/// Returns true if web servers differ too much about the path for it to have one canonical form.
bool lacks_canonical_form(std::string_view path) {
  const std::string decoded = route::leniently_decoded(route::leniently_decoded(route::leniently_decoded(path)));
  if (route::leniently_decoded(decoded) != decoded) return true;
  for (std::string_view rest = decoded; !rest.empty();) {
    std::string_view segment = take_word(rest, "/\\");
    segment = segment.substr(0, segment.find_first_of(";?#"));
    if (segment.find("..") != std::string_view::npos && route::canonical_path(segment).empty()) return true;
  }
  return false;
}

bool has_protected_route(std::string_view host, const route::Routes& routes) {
  const std::vector<std::string> hosts = route::hosts_covering(host);
  return std::any_of(routes.begin(), routes.end(), [&hosts](const route::Routes::value_type& row) {
    return !route::protection_id(row.second.options).empty() &&
           std::find(hosts.begin(), hosts.end(), route::host_of(row.first)) != hosts.end();
  });
}

/// Returns how closely the route matches a canonical path, or 0 if it does not match.
std::size_t closeness(std::string_view route, const std::string& path) {
  const std::string own = route::canonical_path(route::path_of(route)) + "/";
  if (route::is_exact(route)) return own == path + "/" ? own.size() + 1 : 0;
  return (path + "/").starts_with(own) ? own.size() : 0;
}

}  // namespace

bool is_path_ambiguous(std::string_view host_and_path, std::string_view taken, const route::Routes& routes) {
  const auto own = routes.find(taken);
  const std::string check = own == routes.end() ? "" : route::PathGuards(routes).check_of(taken, own->second);
  if (check.empty()) return false;
  const std::string_view host = route::host_of(host_and_path);
  if (lacks_canonical_form(host_and_path.substr(host.size())))
    return check.ends_with(":confined") || has_protected_route(host, routes);
  const std::string path = route::canonical_path(host_and_path.substr(host.size()));
  const auto is_ceded = [&path](const std::string& place) { return closeness(place, path) > 0; };
  if (std::any_of(own->second.ceded.begin(), own->second.ceded.end(), is_ceded)) return true;
  const std::string protection = route::protection_id(own->second.options);
  for (const std::string& wider : route::hosts_covering(host)) {
    const bool is_own_host = wider == route::host_of(taken);
    const std::size_t least = is_own_host ? closeness(taken, path) : 0;
    const auto is_evaded = [&](const route::Routes::value_type& row) {
      const auto& [route, target] = row;
      if (route::host_of(route) != wider || route::without_headers(route) != route) return false;
      const std::string other = route::protection_id(target.options);
      return !other.empty() && other != protection && closeness(route, path) > least;
    };
    if (std::any_of(routes.begin(), routes.end(), is_evaded)) return true;
    if (is_own_host) break;
  }
  return false;
}

}  // namespace shoal::status
