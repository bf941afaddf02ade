#include "sim/laws/backend_model.h"

namespace shoal::sidecar::decide_laws_test {

BackendModel::BackendModel(const BackendPolicy& policy, Layout layout, const Servers& servers, share::WeightPlan& plan)
    : policy_(policy), layout_(layout), servers_(servers), plan_(plan) {
  policy_.is_atomic = layout == Layout::kFile;
  for (std::uint32_t i = 0; i < servers.size() && policy.backups.count > 0; ++i) {
    const Candidate& server = servers[i];
    listings_[i] = {.line = layout == Layout::kAddedInReverse ? 3 - i : i + 1,
                    .is_slot = layout == Layout::kSlots,
                    .is_up = server.position == Position::kServing || server.takes_bound_clients,
                    .is_expected = server.may_open() && server.health != Health::kDown,
                    .is_new = server.position == Position::kClosed && !server.takes_bound_clients};
  }
  decide_again();
}

void BackendModel::decide_again() {
  policy_.backups.listings = {listings_.data(), servers_.size()};
  decide(policy_, {servers_.begin(), servers_.size()}, {decisions_.data(), servers_.size()}, plan_);
}

/// Applies the latest decision to server `i`. Returns true if the server's state changed.
bool BackendModel::follow(std::size_t i) {
  Candidate& server = servers_[i];
  const Decision& decision = decisions_[i];
  if (decision.awaits_turn) return false;
  const Position open = server.health == Health::kDown ? Position::kOpening : Position::kServing;
  const Position next = decision.weight > 0 ? open : decision.is_kept() ? Position::kOpening : Position::kClosed;
  const bool is_enabled =
      decision.weight > 0 || decision.goal == Goal::kInRotation || (listings_[i].is_up && !is_leaving(decision.goal));
  const bool is_up = policy_.backups.count > 0 && is_enabled && server.health != Health::kDown;
  // With Suspicion::kSlight, there is a weak sign that the task has died. `decide` lets such a backup replace the
  // serving one only after a successful connection probe, so simulate that probe.
  const bool is_probed = is_backup(i) && server.suspicion == Suspicion::kSlight && server.probe != Probe::kAccepts;
  if (is_probed) server.probe = Probe::kAccepts;
  const bool has_changed = is_probed || next != server.position || is_up != listings_[i].is_up;
  listings_[i].is_up = is_up;
  server.position = next;
  server.takes_bound_clients = server.takes_bound_clients && wants_rotation(decision.goal);
  server.present_weight = decision.weight;
  return has_changed;
}

bool BackendModel::settle() {
  for (int round = 0; round < 6; ++round) {
    bool has_changed = false;
    for (std::size_t i = 0; i < servers_.size(); ++i) has_changed = follow(i) || has_changed;
    if (!has_changed) return true;
    decide_again();
  }
  return false;
}

bool BackendModel::is_in_rotation(std::size_t i) const {
  return servers_[i].position == Position::kServing && servers_[i].mark == Mark::kNone;
}

bool BackendModel::gets_requests(std::size_t i) const {
  if (!is_in_rotation(i)) return false;
  if (!is_backup(i) || layout_ == Layout::kSlots) return true;
  for (std::size_t other = 0; other < servers_.size(); ++other) {
    const bool is_earlier = !policy_.backups.uses_all && listings_[other].line < listings_[i].line;
    if (is_in_rotation(other) && (!is_backup(other) || is_earlier)) return false;
  }
  return true;
}

bool BackendModel::gets_bound_clients(std::size_t i) const {
  const Decision& decision = decisions_[i];
  if (decision.goal == Goal::kAbsent) return false;
  return decision.mark == Mark::kNone ? decision.goal != Goal::kOut : decision.mark == Mark::kDrain;
}

}  // namespace shoal::sidecar::decide_laws_test
