#include "route/demand_index.h"

#include <algorithm>

namespace shoal::route {
namespace {

/// A task also gets the requests of a route that it only redirects, if another task makes that route lead to the
/// backend.
bool is_served(const ClaimedRoute& claimed) { return !claimed.options.is_on(kRedirectTo); }

}  // namespace

void DemandIndex::add(const Claims& claims, bool has_routes, bool only_tightens) {
  // A task without routes relies on routes from the settings, or on the default route, so its options are meant for
  // them.
  if (!has_routes && !without_routes_ && !only_tightens) without_routes_ = claims.shared;
  if (!common_ && !only_tightens) common_ = claims.shared.of_service();
  add_spread("", has_routes ? claims.shared.protection() : claims.shared, claims);
  for (const ClaimedRoute& claimed : claims.routes) {
    if (!is_served(claimed)) continue;
    if (!only_tightens) oldest_.try_emplace(claimed.route, claimed.options);
    std::vector<Options>& known = by_route_[claimed.route];
    if (std::find(known.begin(), known.end(), claimed.options) == known.end()) known.push_back(claimed.options);
    // The protection of /admin also covers a route /admin/api that an earlier release has left behind.
    const bool has_headers = without_headers(claimed.route) != claimed.route;
    if (has_own_protection(claimed, claims) && !has_headers) {
      add_spread(path_with_mark(claimed.route), claimed.options.protection(), claims);
    }
  }
}

void DemandIndex::add_protection(const Claims& claims) {
  Claims reduced{{}, stated_protection(claims.shared)};
  for (const ClaimedRoute& claimed : claims.routes) {
    if (!is_served(claimed)) continue;
    reduced.routes.push_back({claimed.route, stated_protection(claimed.options)});
  }
  add(reduced, true, true);
}

void DemandIndex::add_spread(std::string_view path, const Options& options, const Claims& claims) {
  if (options.pairs().empty()) return;
  Spread& spread = by_path_[std::string(path)].try_emplace(options.text(), Spread{options}).first->second;
  ++spread.demands;
  for (const ClaimedRoute& claimed : claims.routes) {
    if (is_served(claimed)) ++spread.claims[claimed.route];
  }
}

Options DemandIndex::oldest_for(std::string_view route) const {
  const auto claimed = oldest_.find(route);
  return claimed != oldest_.end() ? claimed->second : without_routes_.value_or(Options());
}

Options DemandIndex::common_for(std::string_view route) const {
  return oldest_.contains(route) ? Options() : common_.value_or(Options());
}

void DemandIndex::tighten(std::string_view route, Options& options) const {
  if (const auto claimed = by_route_.find(route); claimed != by_route_.end()) {
    for (const Options& wanted : claimed->second) options.tighten(wanted);
  }
  const auto apply_spreads = [&](std::string_view path) {
    const auto spreads = by_path_.find(path);
    if (spreads == by_path_.end()) return;
    for (const auto& [text, spread] : spreads->second) {
      const auto claims = spread.claims.find(route);
      if (claims == spread.claims.end() || claims->second < spread.demands) options.tighten(spread.options);
    }
  };
  if (is_exact(route)) apply_spreads(path_with_mark(route));
  for (std::string_view path = path_of(route); !path.empty(); path = path.substr(0, path.rfind('/')))
    apply_spreads(path);
  apply_spreads("");
}

bool DemandIndex::is_claimed_without(std::string_view route, std::string_view option) const {
  const auto claimed = by_route_.find(route);
  const auto lacks_it = [option](const Options& wanted) { return wanted.values_of(option).empty(); };
  return claimed != by_route_.end() && std::any_of(claimed->second.begin(), claimed->second.end(), lacks_it);
}

const DemandIndex& index_of(const DemandIndexes& indexes, std::string_view backend) {
  static const DemandIndex none;
  const auto index = indexes.find(backend);
  return index == indexes.end() ? none : index->second;
}

}  // namespace shoal::route
