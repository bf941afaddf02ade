#include "route/added_protection.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/words.h"
#include "route/claims.h"
#include "route/inheritance.h"
#include "route/option_values.h"
#include "route/route_map.h"
#include "route/same_pages.h"

namespace shoal::route {
namespace {

/// NumberedRoutes reads and changes the options of a task's routes. An option's name refers to a route by its position:
/// `2.auth` belongs to the second route. The number 0 stands for the options that all routes share.
class NumberedRoutes {
 public:
  explicit NumberedRoutes(Declaration declaration) : declaration_(std::move(declaration)) {
    for (std::string_view rest = declaration_.routes, word; !(word = take_word(rest)).empty();) {
      std::vector<ClaimedRoute> claimed;
      static_cast<void>(add_claims(word, declaration_.options.for_route(routes_.size() + 1), claimed));
      routes_.push_back(claimed.empty() ? std::string(word) : claimed.front().route);
    }
  }

  /// Returns the positions of the task's routes that match all requests of `route`, best match first.
  [[nodiscard]] std::vector<std::size_t> numbers_above(const std::string& route) const {
    std::vector<std::string> candidates = routes_covering(route);
    candidates.insert(candidates.begin(), route);
    std::vector<std::size_t> out;
    for (const std::string& candidate : candidates) {
      const auto found = std::find(routes_.begin(), routes_.end(), candidate);
      if (found != routes_.end()) out.push_back(static_cast<std::size_t>(found - routes_.begin()) + 1);
    }
    return out;
  }

  /// Returns the values of `option`, such as `auth`, that apply to the requests of `route`. The result is empty if the
  /// option is unset or off. If `route` is empty, this returns the values that all routes share.
  [[nodiscard]] Values protection_of(const std::string& route, std::string_view option) const {
    std::vector<std::size_t> numbers = route.empty() ? std::vector<std::size_t>() : numbers_above(route);
    numbers.push_back(0);
    for (const std::size_t number : numbers) {
      const Options options = declaration_.options.for_route(number);
      if (!options.values_of(option).empty()) return options.without_off().values_of(option);
    }
    return {};
  }

  /// Makes `values` apply to the requests of `route`. If they differ from what applies now, a missing route is added.
  void protect(const std::string& route, std::string_view option, const Values& values) {
    if (protection_of(route, option) == values) return;
    const std::size_t number = route.empty() ? 0 : number_for(route);
    declaration_.options.put(stored_name(option, number), values.empty() ? Values{std::string(kOff)} : values);
  }

  /// Adds a route, and makes it strip either its whole path or nothing.
  void add(const std::string& route, bool strips) {
    const std::string name = stored_name(kStripPrefix, number_for(route));
    if (path_of(route).size() <= 1 || strips == declaration_.options.strips_prefix()) return;
    declaration_.options.put(name, {std::string(strips ? "true" : kOff)});
  }

  [[nodiscard]] const std::vector<std::string>& routes() const { return routes_; }
  [[nodiscard]] const Declaration& declaration() const { return declaration_; }

 private:
  /// Returns the position of `route`. A missing route is added, with the options of the route that has served its
  /// requests so far.
  std::size_t number_for(const std::string& route) {
    const std::vector<std::size_t> above = numbers_above(route);
    if (!above.empty() && routes_[above.front() - 1] == route) return above.front();
    routes_.push_back(route);
    declaration_.routes.append(declaration_.routes.empty() ? "" : " ").append(route);
    for (const OptionSpec& option : option_table()) {
      // A narrower route follows the strip_prefix above it by itself, and the redirects above it cover its path.
      if (above.empty() || option.name == kStripPrefix || option.name == kRedirectFrom) continue;
      const Values own = declaration_.options.values_of(stored_name(option.name, above.front()));
      if (!own.empty()) declaration_.options.put(stored_name(option.name, routes_.size()), own);
    }
    return routes_.size();
  }

  Declaration declaration_;
  std::vector<std::string> routes_;
};

Values stricter_value(const OptionSpec& option, const Values& one, const Values& other) {
  if (one.empty() || other.empty()) return one.empty() ? other : one;
  return option.stricter(one, other);
}

std::vector<std::string> routes_to_protect(const NumberedRoutes& before, const NumberedRoutes& after) {
  std::vector<std::string> routes = before.routes();
  for (const std::string& route : after.routes()) {
    // Only a route whose requests the task already gets needs protection now. If the task declares no routes, the
    // proxy's settings may send it the requests of any route.
    if (before.routes().empty() || !before.numbers_above(route).empty()) routes.push_back(route);
  }
  return routes;
}

/// Returns the new routes of `wanted` that have a protection of their own, if the routes that the task already serves
/// lead to the same pages (same_pages.h).
std::vector<ClaimedRoute> new_guards(const NumberedRoutes& before, const Declaration& wanted) {
  const Claims claims = claims_of(wanted);
  Routes stated;
  for (const auto& [route, options] : claims.routes) stated.emplace(route, target_for(route, {}, options));
  Routes inherited = stated;
  inherit_protection({}, {}, stated, inherited);
  Routes in_force = inherited;
  protect_same_pages({}, {}, stated, in_force);
  const bool guards_served_route = std::any_of(in_force.begin(), in_force.end(), [&](const auto& row) {
    const auto was = inherited.find(row.first);
    return (was == inherited.end() || was->second.options != row.second.options) &&
           !before.numbers_above(row.first).empty();
  });
  std::vector<ClaimedRoute> out;
  for (const ClaimedRoute& claimed : claims.routes) {
    // A route that strips only a part of its path cannot be declared without the route above it.
    const bool is_new = before.numbers_above(claimed.route).empty() && !claimed.options.is_on(kStripOnly);
    if (guards_served_route && is_new && has_own_protection(claimed, claims)) out.push_back(claimed);
  }
  return out;
}

/// The new worker may get requests under the present routes. If those strip another prefix than `wanted` does, its
/// protected pages have other paths meanwhile. Returns each such path, with the route of `wanted` that protects it.
std::map<std::string, std::string> displaced_pages(const Declaration& serving, const Declaration& wanted) {
  const auto prefix_of = [](const ClaimedRoute& one) { return destination_of(one.route, {{}, one.options}); };
  const Claims claims = claims_of(wanted);
  std::map<std::string, std::string> out;
  for (const ClaimedRoute& above : claims_of(serving).routes) {
    for (const ClaimedRoute& guard : claims.routes) {
      const std::vector<std::string> covering = routes_covering(guard.route);
      if (std::find(covering.begin(), covering.end(), above.route) == covering.end()) continue;
      if (!has_own_protection(guard, claims) || prefix_of(above) == prefix_of(guard)) continue;
      const std::string host(host_of(guard.route));
      const std::string page = guard.route.substr(host.size() + prefix_of(guard).size());
      const std::string path = std::string(host).append(prefix_of(above)).append(page);
      if (is_route(path)) out.emplace(path, guard.route);
    }
  }
  return out;
}

}  // namespace

Declaration with_added_protection(const Declaration& serving, const Declaration& wanted) {
  if (serving == wanted || !wanted.is_protected()) return serving;
  const NumberedRoutes before(serving);
  const NumberedRoutes after(wanted);
  std::vector<std::string> routes = routes_to_protect(before, after);
  NumberedRoutes out(serving);
  for (const auto& [route, options] : new_guards(before, wanted)) {
    out.add(route, options.strips_prefix());
    routes.push_back(route);
  }
  // Protect a.com before a.com/admin, because the narrower route inherits the protection of the wider one.
  std::stable_sort(routes.begin(), routes.end(), [](const std::string& one, const std::string& other) {
    return std::pair(path_of(one).size(), !one.starts_with('*')) <
           std::pair(path_of(other).size(), !other.starts_with('*'));
  });
  routes.emplace(routes.begin());  // The empty route stands for the options that all routes share.
  const std::map<std::string, std::string> displaced = displaced_pages(serving, wanted);
  for (const OptionSpec& option : option_table()) {
    if (!option.protects || option.stricter == nullptr) continue;
    for (const std::string& route : routes) {
      out.protect(
          route, option.name,
          stricter_value(option, before.protection_of(route, option.name), after.protection_of(route, option.name)));
    }
    for (const auto& [path, guard] : displaced) {
      if (before.numbers_above(path).empty()) continue;
      const Values present = out.protection_of(path, option.name);
      out.protect(path, option.name, stricter_value(option, present, after.protection_of(guard, option.name)));
    }
  }
  const Claims checked = claims_of(out.declaration());
  const bool is_valid = out.declaration().announced_size() <= kAnnouncedSizeMax && checked.option_fault.empty() &&
                        checked.route_fault.empty();
  return is_valid ? out.declaration() : wanted;
}

bool have_disjoint_allow(const Declaration& serving, const Declaration& wanted) {
  const NumberedRoutes before(serving);
  const NumberedRoutes after(wanted);
  std::vector<std::string> routes = routes_to_protect(before, after);
  if (before.routes().empty()) routes.emplace_back();
  const Values nobody{std::string(kNobody)};
  return std::any_of(routes.begin(), routes.end(), [&](const std::string& route) {
    const Values one = before.protection_of(route, kAllow);
    const Values other = after.protection_of(route, kAllow);
    return !one.empty() && !other.empty() && one != nobody && other != nobody && common_ranges(one, other) == nobody;
  });
}

}  // namespace shoal::route
