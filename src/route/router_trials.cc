// Implements the part of Router that lets a running task change its routes, as it does in a reload.
//
// The change is a trial until the task's new worker has passed its probation, because the old worker may take over
// again. For example, a reload replaces old.example.com, which has a password, with new.example.com:
//
//   the task declares           Task::former      old.example.com      new.example.com
//   old, with the password      -                 needs the password   does not exist
//   new, on trial               old               needs the password   needs the password
//   new, for good               -                 is removed           is open
//
// If the new worker fails, the task declares the old route again, and the end of the trial removes the new one.
#include <algorithm>

#include "route/router.h"

namespace shoal::route {
namespace {

// A route that a task has given up may still be claimed for a while, as by its old worker's server or by another task's
// trial. The proxy tries for this long to remove it.
constexpr std::int64_t kGivenUpKeptMs = 300'000;

}  // namespace

std::vector<Demands::Saved> Router::demands_of(const Task& task) {
  std::vector<Demands::Saved> out(task.former.size() + 1, demand_of(task));
  for (std::size_t i = 0; i < task.former.size(); ++i) out[i].declaration = task.former[i];
  return out;
}

void Router::note_trial_route(const std::string& route) {
  const Entry* const before = table_.find(route);
  std::erase_if(displaced_, [this](const auto& row) { return table_.find(row.first) == nullptr; });
  displaced_[route] = before != nullptr ? *before : Entry{};
}

void Router::change_in_place(std::int64_t now_ms, const std::string& route, const Target& wanted) {
  const Entry* const entry = table_.find(route);
  if (entry == nullptr || rules_.fixed.contains(route)) return;
  if (wanted.options.conflict_with(entry->target.options) == nullptr) return;
  // With its earlier since_ms, the entry is no competing claim, so the other proxies do not defend theirs.
  table_.put(route, {wanted, entry->since_ms, std::max(now_ms, entry->next_version()), entry->origin});
  has_news_ = true;
}

/// A changed option applies only when the last task declares it, so only that task's probation tests it. If that fails,
/// the option must go, although the other tasks still declare it.
bool Router::takes_back(const Claimant& claimant, std::string_view route, const Entry& entry) {
  const std::vector<Declaration>& former = claimant.task.former;
  const auto earlier = std::find(former.begin(), former.end(), claimant.task.declaration);
  if (!claimant.had_its_options || earlier == former.end() || *earlier == former.back()) return false;
  const Claims tried = claims_of(former.back());
  const Options* const options = former.back().routes.empty() ? &tried.shared : options_of(tried, route);
  return options != nullptr && options->pairs() == entry.target.options.pairs();
}

void Router::end_trial(std::int64_t now_ms, const Task& tried, const Claims& remaining) {
  for (const Demands::Saved& demand : demands_of(tried)) {
    for (ClaimedRoute& claimed : claims_of(demand.declaration).routes) {
      given_up_[std::move(claimed.route)] = {tried.backend, now_ms + kGivenUpKeptMs};
    }
  }
  for (const ClaimedRoute& kept : remaining.routes) {
    given_up_.erase(kept.route);
    displaced_.erase(kept.route);
  }
  drop_given_up(now_ms);
}

/// A former route below one of the task's present routes would keep its options for the new worker's requests, such as
/// a prefix that is no longer to be stripped. Both routes lead to the same workers, so it need not wait for the trial.
void Router::give_up_narrower_routes(std::int64_t now_ms, const Claimant& claimant) {
  for (const Declaration& former : claimant.task.former) {
    for (const ClaimedRoute& claimed : claims_of(former).routes) {
      const Entry* const entry = table_.find(claimed.route);
      if (entry == nullptr || entry->is_removed() || upholds(claimant, claimed.route)) continue;
      if (claimed.options.is_protected() || entry->target.options.is_protected()) continue;
      if (!upholds(claimant, route_below(claimed.route))) continue;
      given_up_[claimed.route] = {claimant.task.backend, now_ms + kGivenUpKeptMs};
    }
  }
  drop_given_up(now_ms);
}

void Router::drop_given_up(std::int64_t now_ms) {
  const auto is_over = [&](const auto& row) {
    if (now_ms <= row.second.until_ms && !drop_unclaimed(now_ms, row.first, row.second.backend)) return false;
    displaced_.erase(row.first);
    return true;
  };
  // A route may have to wait for one that inherits its protection, so repeat until nothing changes.
  while (std::erase_if(given_up_, is_over) > 0) {
  }
}

bool Router::drop_unclaimed(std::int64_t now_ms, const std::string& route, const std::string& backend) {
  const Entry* const entry = table_.find(route);
  if (entry == nullptr || entry->target.backend != backend || rules_.fixed.contains(route)) return true;
  if (!objection_to_removal(route).reason.empty()) return false;
  const auto displaced = displaced_.find(route);
  if (displaced == displaced_.end()) {
    // The route was there before the trial, so only an operator may pass its requests to another service.
    const Routes routes = in_force();
    const auto wider = routes.find(route_below(route));
    if (wider != routes.end() && wider->second.backend != backend) return true;
  } else if (const Entry& former = displaced->second; !former.is_removed()) {
    table_.put(route, {former.target, former.since_ms, std::max(now_ms, entry->next_version()), former.origin});
    has_news_ = true;
    return true;
  } else if (!can_take_back(route, *entry)) {
    return false;
  }
  write(now_ms, route, {});
  return true;
}

Router::Refusal Router::objection_to(std::int64_t now_ms, const Proposal& proposal) const {
  const auto backend = backends_.find(proposal.backend);
  // The proposal does not say which task has sent it. That matters only if the backend has a single task.
  const TaskId id = backend == backends_.end() ? TaskId{} : *backend->second.tasks.begin();
  const Claimant claimant{{proposal.backend, proposal.declaration, true}, claims_of(proposal.declaration), {}};
  for (const std::string& fault :
       {objection_to_task(claimant), claimant.claims.route_fault, unknown_auth_of(claimant)}) {
    if (!fault.empty()) return {fault};
  }
  Refusal wait;
  for (const auto& [route, options] : claimant.claims.routes) {
    const Claim claim = weigh(now_ms, id, claimant.task, route, target_for(route, proposal.backend, options));
    if (!claim.refusal.empty()) return {claim.refusal};
    if (claim.outcome == Outcome::kWaits) {
      wait = {about_route(route, "must wait until the proxy knows all tasks; `shoal doctor` says why it does not"),
              true};
    }
  }
  return wait;
}

Router::Progress Router::progress_of(const Proposal& proposal) const {
  Progress out;
  const auto backend = backends_.find(proposal.backend);
  if (backend == backends_.end()) return out;
  for (const TaskId id : backend->second.tasks) {
    const Claimant& claimant = tasks_.find(id)->second;
    if (claimant.task.declaration != proposal.declaration || claimant.verdict.waits) continue;
    out.is_granted = true;
    out.is_final = out.is_final || claimant.task.former.empty();
    out.has_pending_options = out.has_pending_options || claimant.verdict.has_pending_options;
  }
  for (const Demands::Saved& demand : demands_.saved()) {
    const bool is_other =
        demand.backend == proposal.backend && demand.declaration.options != proposal.declaration.options;
    out.has_pending_options = out.has_pending_options || is_other;
  }
  for (const auto& [route, row] : table_.rows()) {
    if (row.entry.target.backend != proposal.backend || is_maintenance_key(route)) continue;
    if (rules_.fixed.contains(route) || is_claimed(route, backend->second)) continue;
    (given_up_.contains(route) ? out.leaving : out.unclaimed).push_back(route);
  }
  return out;
}

}  // namespace shoal::route
