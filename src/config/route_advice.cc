#include "config/route_advice.h"

#include <algorithm>
#include <set>
#include <string>

#include "route/answers.h"
#include "route/claims.h"
#include "route/foreign_placeholders.h"
#include "route/redirect_loops.h"

namespace shoal::config {
namespace {

using Advice = std::set<std::string>;

void add_placeholder_advice(const route::Options& options, Advice& out) {
  for (const std::string_view name : {route::kRequestHeader, route::kResponseHeader}) {
    for (const std::string& value : options.values_of(name)) {
      const route::PlaceholderNote note = route::placeholder_note(name, value);
      if (!note.fault.empty()) out.insert(note.fault + "; " + note.fix);
    }
  }
}

/// Returns true if a wider route leads to the same workers, which may read another spelling as this route's path.
bool has_wider_route(const route::Routes& routes, const route::Routes::value_type& row) {
  const std::vector<std::string> wider =
      route::routes_matching(std::string(route::host_of(row.first)).append(route::path_of(row.first)));
  return std::any_of(wider.begin(), wider.end(), [&](const std::string& one) {
    const auto found = routes.find(one);
    return found != routes.end() && found->second.backend == row.second.backend &&
           !route::has_answer(found->second.options);
  });
}

void add_answer_advice(const route::Routes& routes, const route::Routes::value_type& row, const route::Options& shared,
                       Advice& out) {
  const route::Options& options = row.second.options;
  const std::optional<route::Answer> answer = route::answer_of(options);
  if (!answer) return;
  // A header for all of a service's routes is meant for the worker's responses.
  const auto of_all_routes = route::headers_of_answer(*answer, routes.size() > 1 ? shared : route::Options());
  for (const auto& [name, value] : route::headers_of_answer(*answer, options)) {
    if (route::is_answer_header(name) || of_all_routes.contains(name)) continue;
    out.insert(route::about_route(
        row.first,
        "does not send the header " + name + "; docs/reference/route-options.md lists those of redirect and respond"));
  }
  const bool refuses = answer->status == 401 || answer->status == 403 || answer->status == 404;
  if (refuses && !options.is_protected() && has_wider_route(routes, row)) {
    out.insert(route::about_route(
        row.first,
        "is not protected by respond, because other spellings of its path reach the worker; add allow=nobody"));
  }
}

void advise_on_routes(const route::Routes& routes, const route::Options& shared, std::string_view key, Loaded& loaded) {
  if (const std::string looping = route::looping_route(routes); !looping.empty()) {
    return loaded.refuse(key, route::about_route(looping,
                                                 "redirects in a loop; change the target, add a route for it, or add "
                                                 "match=exact if the route should not cover the paths below it"));
  }
  Advice all;
  add_placeholder_advice(shared, all);
  for (const route::Routes::value_type& row : routes) {
    add_placeholder_advice(row.second.options, all);
    add_answer_advice(routes, row, shared, all);
  }
  // proxy.routes may have thousands of lines with the same mistake.
  constexpr int kWarningsMax = 8;
  int count = 0;
  for (const std::string& advice : all) {
    if (++count <= kWarningsMax) loaded.warn(key, advice);
  }
}

}  // namespace

void advise_on_options(const route::Routes& fixed, std::string_view key, Loaded& loaded) {
  advise_on_routes(fixed, {}, key, loaded);
}

void advise_on_options(const route::Declaration& declaration, std::string_view key, Loaded& loaded) {
  const route::Claims claims = route::claims_of(declaration);
  route::Routes routes;
  for (const auto& [route, options] : claims.routes) routes.emplace(route, route::Target{{}, options});
  advise_on_routes(routes, claims.shared, key, loaded);
}

}  // namespace shoal::config
