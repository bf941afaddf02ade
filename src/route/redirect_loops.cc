#include "route/redirect_loops.h"

#include <optional>

#include "route/answers.h"
#include "route/url.h"

namespace shoal::route {
namespace {

constexpr int kRedirectsMax = 20;  // Browsers give up after this many.

/// `conditions` are the headers that the client sends, as they appear in a route.
const Routes::value_type* route_taken(const Routes& routes, const Url& url, std::string_view conditions) {
  for (const std::string& place : routes_matching(url.host + url.path)) {
    for (const std::string& route : {place + std::string(conditions), place}) {
      if (const auto found = routes.find(route); found != routes.end()) return &*found;
    }
  }
  return nullptr;
}

/// Changes `url` as the route's redirect does. Returns false if the route sends the client nowhere that we can follow.
bool follow_redirect(const Routes::value_type& taken, Url& url) {
  const Options& options = taken.second.options;
  if (options.is_on(kRedirectTo)) {
    url.host = options.value_of(kRedirectTo);
    return true;
  }
  const std::optional<Answer> answer = answer_of(options);
  if (!answer) {
    const bool adds_slash = options.is_on(kAddSlash) && !is_exact(taken.first) && url.path == path_of(taken.first);
    url.path += adds_slash ? "/" : "";
    return adds_slash;
  }
  const std::string location = answer->location_for(taken.first, url.path, "");
  if (location.starts_with('/')) {
    url.path = location.substr(0, location.find_first_of("?#"));
    return true;
  }
  // Another program may listen on another port.
  return !location.empty() && parse_url(location, url).empty() && (url.port == 0 || url.port == 80 || url.port == 443);
}

bool never_arrives(const Routes& routes, std::string_view route, std::string_view below) {
  Url url{{}, std::string(host_of(route)), 0, std::string(path_of(route)).append(below), {}};
  if (url.path.empty()) url.path = "/";
  for (int count = 0; count <= kRedirectsMax; ++count) {
    const Routes::value_type* const taken = route_taken(routes, url, header_conditions(route));
    if (taken == nullptr || (count == 0 && taken->first != route) || !follow_redirect(*taken, url)) return false;
  }
  return true;
}

}  // namespace

std::string looping_route(const Routes& routes) {
  for (const auto& [route, target] : routes) {
    if (!target.options.is_on(kRedirect)) continue;
    // No route has an exclamation mark in its path, so that segment stands for any that has no route of its own.
    if (never_arrives(routes, route, "") || never_arrives(routes, route, "/!")) return route;
  }
  return {};
}

}  // namespace shoal::route
