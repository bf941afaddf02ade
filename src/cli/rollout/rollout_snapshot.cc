#include "cli/rollout/rollout_snapshot.h"

#include <algorithm>
#include <set>

#include "base/safe_text.h"

namespace shoal::cli {
namespace {

share::Counts counts_of(const admin::ShareSide& side) {
  return {side.requests, side.failures, side.aborts,  side.status_4xx, side.status_3xx,
          side.timed,    side.time_ms,  side.crashes, side.ejections,  side.cold_ejections};
}

/// Sums the request counters of the old versions, as a baseline for the rollout. A sidecar counts per "side", which is
/// a group of tasks with the same tag. We skip a sidecar that has no separate side for the new version, because its
/// counters mix new and old tasks.
share::Counts earlier_counts(const RolloutOptions& command, const admin::ShareAnswer& answer) {
  const std::string tag = share::tag_text(command.tag);
  const auto is_new = [&tag](const admin::ShareSide& side) { return side.tag == tag; };
  share::Counts counts;
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, command.backend);
    if (shares == nullptr || std::none_of(shares->sides.begin(), shares->sides.end(), is_new)) continue;
    for (const admin::ShareSide& side : shares->sides) {
      if (!is_new(side) && side.possible > 0) counts += counts_of(side);
    }
  }
  return counts;
}

share::SidecarSnapshot sidecar_snapshot(const std::string& name, const admin::BackendShares& shares,
                                        const std::string& tag) {
  share::SidecarSnapshot snapshot;
  snapshot.name = name;
  snapshot.counting_id = shares.counting_id;
  for (const admin::ShareSide& side : shares.sides) {
    share::SideSnapshot& sum = side.tag == tag ? snapshot.new_side : snapshot.old_side;
    // A third version whose share of the requests is 0% counts as neither new nor old.
    if (side.tag != tag && !side.tag.empty() && side.wanted == 0) continue;
    sum.counts += counts_of(side);
    sum.tasks += side.tasks;
    sum.healthy += side.healthy;
    sum.ejected += side.ejected;
    sum.failing += side.failing;
    sum.held += side.held;
    sum.in_flight += side.unanswered;
    sum.possible += side.possible;
  }
  return snapshot;
}

}  // namespace

std::vector<PendingSidecar> unfit_sidecars(const admin::ShareAnswer& answer, const std::string& backend) {
  std::vector<PendingSidecar> unfit = pending_sidecars(answer, backend, 0);
  if (!unfit.empty()) return unfit;
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend);
    if (shares == nullptr || shares->is_counted) continue;
    unfit.push_back(
        {plain_text(sidecar.name),
         "it cannot count requests; that requires a running HAProxy with a runtime socket, and at most 5,000 servers",
         false});
  }
  return unfit;
}

share::Fleet fleet_of(const RolloutOptions& command, const admin::ShareAnswer& answer,
                      const std::vector<admin::Server>& servers) {
  const share::Share& share = command.tag;
  const auto is_the_tag = [&share](const auto& tag) { return share.tag == tag.first && share.value == tag.second; };
  share::Fleet fleet;
  std::set<std::string_view> counted;  // Several sidecars may list the same server.
  for (const admin::Server& server : servers) {
    if (server.backup > 0 || server.proxies_excused > 0) continue;
    const bool is_new = server.tags && std::any_of(server.tags->begin(), server.tags->end(), is_the_tag);
    const bool is_fit = server.proxies_in_rotation > 0 || (is_new && server.state == admin::ServerState::kStandby);
    if (server.pool == command.backend && is_fit && counted.insert(server.address).second)
      ++(is_new ? fleet.new_tasks : fleet.old_tasks);
  }
  const share::Rule rule = rule_in_force(answer, command.backend);
  if (rule.whole() == nullptr || !rule.whole()->has_tag_of(share)) return fleet;
  for (const share::SidecarSnapshot& sidecar : rollout_snapshot(command, answer, share::to_text(rule), 0).sidecars) {
    fleet.old_tasks = std::max(fleet.old_tasks, sidecar.old_side.healthy);
  }
  return fleet;
}

share::RolloutPlan wanted_plan(const RolloutOptions& command, const admin::ShareAnswer& answer) {
  share::RolloutPlan plan{.steps = command.steps,
                          .hold = command.hold,
                          .limits = command.limits,
                          .has_check = !command.check.empty(),
                          .earlier = earlier_counts(command, answer)};
  if (command.timeout > Duration{}) plan.timeout = command.timeout;
  if (command.min_requests) plan.min_requests = *command.min_requests;
  return plan;
}

share::RolloutSnapshot rollout_snapshot(const RolloutOptions& command, const admin::ShareAnswer& answer,
                                        const std::string& rule, std::uint64_t version) {
  const std::string tag = share::tag_text(command.tag);
  share::RolloutSnapshot snapshot;
  snapshot.is_replaced = answer.version >= version && answer.rule != rule;
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, command.backend);
    // `is_counted` is false if the sidecar cannot read HAProxy's counters. We skip such a sidecar, because its tasks
    // would wrongly appear unhealthy.
    if (shares == nullptr || shares->rule != rule || !shares->is_counted) continue;
    snapshot.sidecars.push_back(sidecar_snapshot(sidecar.name, *shares, tag));
  }
  snapshot.is_applied = !snapshot.sidecars.empty() && pending_sidecars(answer, command.backend, version).empty();
  return snapshot;
}

}  // namespace shoal::cli
