#include "route/added_protection.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/words.h"
#include "route/claims.h"

namespace shoal::route {
namespace {

/// ProtectedCopy adds protections to a declaration. Its routes are numbered from 1, as in the names of options.
class ProtectedCopy {
 public:
  explicit ProtectedCopy(const Declaration& serving) : serving_(serving), out_(serving) {
    for (std::string_view rest = serving.routes, word; !(word = take_word(rest)).empty();) {
      std::vector<ClaimedRoute> claimed;
      static_cast<void>(add_claims(word, serving.options.for_route(routes_.size() + 1), claimed));
      routes_.push_back(claimed.empty() ? std::string() : claimed.front().route);
    }
    served_ = routes_.size();
  }

  void add(std::string_view option, const Claims& wanted) {
    const auto is_on = [option](const ClaimedRoute& one) { return one.options.is_on(option); };
    const Claims serving = claims_of(serving_);
    // An exemption may come early only if it exempts from nothing but the added protection.
    const bool takes_off =
        !serving.shared.is_on(option) && std::none_of(serving.routes.begin(), serving.routes.end(), is_on) &&
        (wanted.shared.is_on(option) || std::any_of(wanted.routes.begin(), wanted.routes.end(), is_on));
    if (wanted.shared.is_on(option) && !serving.shared.is_on(option)) {
      out_.options.put(option, wanted.shared.values_of(option));
    }
    for (const ClaimedRoute& claimed : wanted.routes) {
      const Values values = claimed.options.values_of(option);
      if (values.empty() || (!is_on(claimed) && !takes_off)) continue;
      const std::size_t above = number_above(claimed.route);
      // A task without routes gets its requests by the proxy's settings, which may lead this route to it.
      if (above == 0 && !serving_.routes.empty()) continue;
      const bool is_same = above != 0 && routes_[above - 1] == claimed.route;
      if (is_same && above <= served_ && serving_.options.for_route(above).is_on(option)) continue;
      if (out_.options.for_route(above).values_of(option) == values) continue;
      out_.options.put(stored_name(option, is_same ? above : add_route(claimed.route, above)), values);
    }
  }

  [[nodiscard]] const Declaration& result() const { return out_; }

 private:
  /// Returns the number of the route that gets the requests of `route`, or 0.
  [[nodiscard]] std::size_t number_above(const std::string& route) const {
    std::vector<std::string> candidates = {route};
    for (std::string& wider : routes_matching(std::string(host_of(route)).append(path_of(route)))) {
      if (!is_exact(wider) || is_exact(route)) candidates.push_back(std::move(wider));
    }
    for (const std::string& candidate : candidates) {
      const auto found = std::find(routes_.begin(), routes_.end(), candidate);
      if (found != routes_.end()) return static_cast<std::size_t>(found - routes_.begin()) + 1;
    }
    return 0;
  }

  /// Adds a route that has the options of the route `above`, and returns its number.
  std::size_t add_route(const std::string& route, std::size_t above) {
    routes_.push_back(route);
    out_.routes.append(out_.routes.empty() ? "" : " ").append(route);
    for (const OptionSpec& option : option_table()) {
      // A narrower route follows the strip_prefix above it by itself, and the redirects above it cover its path.
      if (above == 0 || option.name == kStripPrefix || option.name == kRedirectFrom) continue;
      const Values own = out_.options.values_of(stored_name(option.name, above));
      if (!own.empty()) out_.options.put(stored_name(option.name, routes_.size()), own);
    }
    return routes_.size();
  }

  const Declaration& serving_;
  Declaration out_;
  std::vector<std::string> routes_;
  std::size_t served_ = 0;  // This many of `routes_` are those of `serving_`.
};

}  // namespace

Declaration with_added_protection(const Declaration& serving, const Declaration& wanted) {
  if (serving == wanted || !wanted.is_protected()) return serving;
  ProtectedCopy copy(serving);
  const Claims claims = claims_of(wanted);
  for (const OptionSpec& option : option_table()) {
    if (option.protects) copy.add(option.name, claims);
  }
  const Declaration& result = copy.result();
  const Claims checked = claims_of(result);
  const bool is_valid =
      result.announced_size() <= kAnnouncedSizeMax && checked.option_fault.empty() && checked.route_fault.empty();
  return is_valid ? result : wanted;
}

}  // namespace shoal::route
