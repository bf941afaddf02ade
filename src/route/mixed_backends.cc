#include "route/mixed_backends.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/words.h"

namespace shoal::route {
namespace {

constexpr std::size_t kGroupsShownMax = 8;
constexpr std::size_t kRoutesShownMax = 4;  // This limit applies to each group of tasks with the same routes.

using RouteSet = std::set<std::string>;

/// Returns the routes that the declaration names, and those that it redirects to them.
RouteSet declared_routes(const Declaration& declaration) {
  RouteSet out;
  for (std::string_view rest = declaration.routes, word; !(word = take_word(rest)).empty();) {
    std::string route;
    if (parse_route(word, route).empty()) out.insert(std::move(route));
  }
  for (const auto& [route, options] : claims_of(declaration).routes) {
    if (options.is_on(kRedirectTo)) out.insert(route.substr(0, route.find('[')));
  }
  return out;
}

/// Returns true if some route is shared by all of the backend's tasks. A task that declares no routes is assumed to
/// serve the routes that the settings (`fixed`) assign to its backend.
bool has_common_route(const MixedBackend& backend, const Routes& fixed) {
  const auto is_common = [&](const std::string& route) {
    const auto pinned = fixed.find(route);
    const bool is_pinned_here = pinned != fixed.end() && pinned->second.backend == backend.name;
    return std::all_of(backend.tasks.begin(), backend.tasks.end(), [&](const auto& group) {
      return group.first.empty() ? is_pinned_here : group.first.contains(route);
    });
  };
  // A common route is in every task's set of routes, so it is enough to test the routes of one non-empty set. The last
  // set is not empty, because the empty set sorts first.
  const RouteSet& candidates = backend.tasks.rbegin()->first;
  return std::any_of(candidates.begin(), candidates.end(), is_common);
}

std::string describe_routes(const RouteSet& routes) {
  std::string out;
  std::size_t shown = 0;
  for (const std::string& route : routes) {
    if (shown == kRoutesShownMax) return out + " and " + std::to_string(routes.size() - shown) + " more";
    out += (shown++ == 0 ? "" : ", ") + route;
  }
  return out.empty() ? "no route" : out;
}

}  // namespace

std::vector<MixedBackend> find_mixed_backends(const std::vector<const Task*>& tasks, const Routes& fixed) {
  // Most tasks of a backend declare the same list of routes, so group them first and parse each list only once.
  using Texts = std::pair<std::string_view, std::string_view>;
  std::map<std::string_view, std::map<Texts, std::vector<const Task*>>> declared;
  for (const Task* const task : tasks) {
    declared[task->backend][{task->declaration.routes, task->declaration.options.pairs()}].push_back(task);
  }
  std::vector<MixedBackend> out;
  for (const auto& [name, texts] : declared) {
    if (texts.size() < 2) continue;
    MixedBackend backend{std::string(name), {}};
    for (const auto& [text, alike] : texts) backend.tasks[declared_routes(alike[0]->declaration)] += alike.size();
    if (backend.tasks.size() > 1 && !has_common_route(backend, fixed)) out.push_back(std::move(backend));
  }
  return out;
}

std::string describe_tasks(const MixedBackend& backend) {
  std::string out;
  std::size_t shown = 0;
  for (const auto& [routes, count] : backend.tasks) {
    if (shown == kGroupsShownMax) return out + "; further tasks have other routes";
    out += (shown++ == 0 ? "" : "; ") + std::to_string(count) + (count == 1 ? " task has " : " tasks have ") +
           describe_routes(routes);
  }
  return out;
}

}  // namespace shoal::route
