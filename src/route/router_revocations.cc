// Implements the part of Router that undoes what a revoked token has set up. Each entry names its sponsor (permit.h).
// Once that token is revoked, the entry's options no longer count:
//
//   if                                                     the route
//   a task with a valid token claims it                    gets that task's options, and its token as the sponsor
//   a wider route serves its requests as well without it   is removed
//   neither holds                                          answers 503, until it is claimed again or removed
//
// in_force() works that out from the table, so it holds from HAProxy's first request after a restart, and for entries
// that arrive later from a proxy that has missed the revocation.
#include <algorithm>

#include "route/answers.h"
#include "route/router.h"
#include "route/variant_order.h"

namespace shoal::route {

Sponsor Router::sponsor_for(const std::string& route, const Task& task) {
  const Permit& permit = task.permit;
  return {permit.token, permit.token != 0 && route != without_conditions(route) && !permit.routes.contains(route)};
}

Target Router::sponsored_target(const ClaimedRoute& claimed, const Task& task) {
  Target out = target_for(claimed.route, task.backend, claimed.options);
  out.sponsor = sponsor_for(claimed.route, task);
  return out;
}

void Router::set_revoked(RevokedTokens tokens) {
  if (tokens == revoked_) return;
  revoked_ = std::move(tokens);
  demands_.set_revoked(revoked_);
  retire_all_demands();
  ++rule_changes_;
  must_review_all_ = true;
}

void Router::vouch_for(const std::string& route, const Entry& entry, const Task& task, bool is_new_claim) {
  const Sponsor sponsor = sponsor_for(route, task);
  const Sponsor& present = entry.target.sponsor;
  if (sponsor == present || (sponsor.token == 0 && !is_revoked(entry))) return;
  // The token of the newest task becomes the route's sponsor, so a new token has replaced the old one before that is
  // revoked. A task does this only at its first claim. Otherwise two proxies that see different tasks would overwrite
  // each other's entries for ever.
  const bool succeeds = is_new_claim && !present.outranks(sponsor);
  if (!succeeds && present.token != 0 && !is_revoked(entry)) return;
  Entry vouched = entry;
  vouched.target.sponsor = sponsor;
  vouched.version = entry.next_version();
  table_.put(route, vouched);
}

const Options* Router::valid_claim_of(const std::string& route, const std::string& backend) const {
  if (const auto known = backends_.find(backend); known != backends_.end()) {
    for (const TaskId id : known->second.tasks) {
      const Claimant& claimant = tasks_.find(id)->second;
      if (revoked_.contains(claimant.task.permit.token) || !needs(claimant, route)) continue;
      const Options* const options = options_of(claimant.claims, route);
      return options != nullptr ? options : &claimant.claims.shared;
    }
  }
  return demands_.valid_claim_of(route, backend);
}

bool Router::is_dispensable(const std::string& route, const Entry& entry, const Routes& routes) const {
  const Target& target = entry.target;
  const auto is_foreign = [&target](const auto* row) { return row->second.backend != target.backend; };
  // A variant that the token does not name is a mere part of the plain route, whatever options it has.
  const auto plain = target.sponsor.is_unnamed ? routes.find(without_conditions(route)) : routes.end();
  if (plain != routes.end()) {
    const Names& allowed = revoked_.find(target.sponsor.token)->second;
    return !is_foreign(&*plain) || (allowed.contains(plain->second.backend) && knows_tasks_of(entry));
  }
  // A fixed response or a redirect may be there to keep clients from a path.
  if (target.options.is_protected() || has_answer(target.options)) return false;
  for (const std::string& place : routes_covering(route)) {
    const RouteRefs variants = header_variants_of(routes, place);
    if (std::any_of(variants.begin(), variants.end(), is_foreign)) return false;
    const auto wider = place == route ? routes.end() : routes.find(place);
    if (wider != routes.end()) return !is_foreign(&*wider);
  }
  return false;
}

void Router::undo_revoked(Routes& routes, const DemandIndexes& demands) const {
  if (revoked_.empty()) return;
  static const DemandIndex no_demands;
  std::vector<std::string> dispensable;
  for (auto& [route, target] : routes) {
    if (!revoked_.contains(target.sponsor.token)) continue;
    const Entry& entry = *table_.find(route);
    const Options* const claimed = valid_claim_of(route, target.backend);
    if (claimed == nullptr && is_dispensable(route, entry, routes)) dispensable.push_back(route);
    // The protection stays until a chosen task replaces the entry, and other routes go on inheriting it.
    Options options = claimed != nullptr ? *claimed : Options();
    options.tighten(entry.target.options.protection());
    const auto index = demands.find(target.backend);
    target.options = options_in_force(route, target_for(route, target.backend, options), false,
                                      index != demands.end() ? index->second : no_demands);
    if (claimed != nullptr) target.sponsor = {};
  }
  for (const std::string& route : dispensable) routes.erase(route);
}

void Router::close_revoked(Routes& routes) const {
  for (auto& [route, target] : routes) {
    if (!revoked_.contains(std::exchange(target.sponsor, {}).token) || target.options.is_on(kMaintenance)) continue;
    target.options = target.options.protection();
    target.options.put(kRevoked, {"true"});
  }
}

void Router::note_claims_changed(std::string_view backend) {
  if (revoked_backends_.contains(backend)) ++rule_changes_;
}

void Router::assign_to_suspects() {
  std::vector<std::pair<std::string, Entry>> assigned;
  for (const auto& [route, row] : table_.rows()) {
    const Target& target = row.entry.target;
    if (target.sponsor.token != 0 || row.entry.is_removed() || is_maintenance_key(route)) continue;
    for (const auto& [token, permit] : suspects_) {
      const bool is_named = permit.routes.contains(route);
      if (!permit.backends.contains(target.backend) || !(is_named || permit.routes.contains(without_conditions(route))))
        continue;
      if (valid_claim_of(route, target.backend) != nullptr) break;
      Entry& entry = assigned.emplace_back(route, row.entry).second;
      entry.target.sponsor = {token, !is_named};
      entry.version = row.entry.next_version();
      break;
    }
  }
  for (const auto& [route, entry] : assigned) table_.put(route, entry);
  suspects_.clear();
}

void Router::follow_revocations(std::int64_t now_ms) {
  if (!suspects_.empty() && knowledge_.has_all_tasks && knowledge_.has_peers_routes) assign_to_suspects();
  if (revoked_.empty() || std::exchange(revocations_followed_, changes()) == changes()) return;
  revoked_backends_.clear();
  std::vector<std::string> revoked;
  for (const auto& [route, row] : table_.rows()) {
    if (!is_revoked(row.entry)) continue;
    revoked_backends_.insert(row.entry.target.backend);
    if (knows_tasks_of(row.entry) && !rules_.fixed.contains(route) && is_allowed(route)) revoked.push_back(route);
  }
  if (revoked.empty() || !knowledge_.has_peers_routes) return;
  std::erase_if(withdrawn_, [this](const auto& row) { return table_.find(row.first) == nullptr; });
  const Routes routes = in_force();
  for (const std::string& route : revoked) {
    if (routes.contains(route)) continue;
    // A proxy that does not know of the revocation restores the route. Trying again would start an endless exchange.
    const std::int64_t since_ms = table_.find(route)->since_ms;
    if (std::exchange(withdrawn_[route], since_ms) == since_ms) continue;
    write(now_ms, route, {});
    must_review_all_ = true;  // A task on standby that claims the route has to wait for it again.
  }
}

}  // namespace shoal::route
