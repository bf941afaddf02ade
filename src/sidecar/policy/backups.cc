#include "sidecar/policy/backups.h"

#include <algorithm>

namespace shoal::sidecar {

BackupOrder::BackupOrder(const BackendPolicy& policy, const Tiers& tiers, std::span<const Candidate> servers,
                         std::span<const Decision> planned)
    : policy_(policy), tiers_(tiers), servers_(servers), planned_(planned), listings_(policy.backups.listings) {
  if (policy.backups.count == 0) return;
  SHOAL_ASSERT(listings_.size() == servers.size());
  lead_ = find_lead();
  for (std::size_t i = 0; i < servers.size(); ++i) {
    if (is_backup(i) && listings_[i].is_slot && listings_[i].is_up && !is_idle(i) && stays(i)) has_serving_slot_ = true;
  }
  bool has_active = false;
  bool expects_active = false;
  for (std::size_t i = 0; !is_backup(i); ++i) {
    has_active = has_active || (stays(i) && is_open(i));
    expects_active = expects_active || is_on_its_way(i);
  }
  may_lack_tasks_ = !has_active && (!policy.knows_all_sides || policy.awaits_rules);
  must_wait_ = !has_active && expects_active;
}

Turn BackupOrder::next_turn() {
  if (policy_.backups.count == 0) return {};
  const std::size_t i = next_++;
  if (!is_backup(i)) return {.has_weight = has_weight(i)};
  // A failed backup keeps its weight until its replacement serves, so it can still get requests. After a reload it must
  // therefore wait, like a healthy backup, until the servers of higher priority are enabled.
  const bool may_get_requests = stays(i) || (planned_[i].is_deferred && planned_[i].weight > 0);
  const Turn turn{.number = static_cast<std::uint16_t>(std::min<std::size_t>(number_, UINT16_MAX)),
                  .is_idle = is_idle(i),
                  .has_weight = has_weight(i),
                  .must_wait = may_get_requests && (must_wait_ || (may_lack_tasks_ && listings_[i].is_new))};
  if (servers_[i].is_wanted() && servers_[i].probe != Probe::kDead) ++number_;
  if (policy_.backups.uses_all) return turn;
  must_wait_ = must_wait_ || is_on_its_way(i);
  if (!listings_[i].is_slot && listings_[i].is_up && is_usable(i)) last_line_ = std::max(last_line_, listings_[i].line);
  return turn;
}

/// Returns true if the server is planned to stay in rotation. Returns false if it is kept only until a replacement
/// serves.
bool BackupOrder::stays(std::size_t i) const {
  const Decision& plan = planned_[i];
  const bool may_yield = is_backup(i) ? plan.rank != Rank::kHealthy : yields_to_relief(plan.rank);
  if (plan.is_deferred && !policy_.awaits_rules && (may_yield || tiers_.is_barred(servers_[i]))) return false;
  return plan.mark == Mark::kNone && plan.weight > 0 && !is_leaving(plan.goal);
}

bool BackupOrder::is_usable(std::size_t i) const {
  return stays(i) && servers_[i].health != Health::kDown &&
         (planned_[i].goal == Goal::kInRotation || servers_[i].present_weight > 0);
}

bool BackupOrder::is_open(std::size_t i) const {
  if (!policy_.is_atomic) return servers_[i].position == Position::kServing;
  return planned_[i].goal == Goal::kInRotation || servers_[i].present_weight > 0;
}

bool BackupOrder::is_on_its_way(std::size_t i) const {
  const bool stands_by = !has_weight(i) && listings_[i].is_up;
  return stays(i) && listings_[i].is_expected && !is_open(i) && !stands_by;
}

bool BackupOrder::is_idle(std::size_t i) const {
  if (!is_backup(lead_) || lead_ == servers_.size() || policy_.has_static_server) return true;
  return policy_.backups.uses_all ? tiers_.is_barred(servers_[i]) && !stays(i) : i != lead_;
}

/// Returns true if backup `i` must keep its weight for the moment. HAProxy uses the first backup in its own list that
/// has a weight. Suppose that our priority is A, B, C, but HAProxy lists B, C, A. Setting B to 0 would send the
/// requests to C, so C has to lose its weight first.
bool BackupOrder::hides_worse_backup(std::size_t i) const {
  if (!is_open(i)) return false;
  bool has_worse = false;
  for (std::size_t other = servers_.size() - policy_.backups.count; other < servers_.size(); ++other) {
    if (!is_open(other)) continue;
    if (listings_[other].line < listings_[i].line) return false;
    has_worse = has_worse || (other > i && listings_[other].line < last_line_);
  }
  return has_worse;
}

bool BackupOrder::has_weight(std::size_t i) const {
  if (policy_.is_atomic) return true;  // A generated haproxy.cfg already lists the backups in priority order.
  // HAProxy treats a backup in a `server-template` slot as a normal server. While such a backup serves, active servers
  // get weight 0, or they would share the requests with it as soon as their health checks pass.
  if (!is_backup(i)) return !has_serving_slot_;
  if (!listings_[i].is_slot) return listings_[i].line >= last_line_ || hides_worse_backup(i);
  const bool is_relieved = policy_.has_static_server || (lead_ < servers_.size() && listings_[lead_].is_up);
  return !is_idle(i) || (planned_[i].is_deferred && is_open(i) && !is_relieved);
}

std::size_t BackupOrder::find_lead() const {
  for (const bool must_be_up : {true, false}) {
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      if (is_usable(i) && (listings_[i].is_up || !must_be_up)) return i;
    }
  }
  return servers_.size();
}

}  // namespace shoal::sidecar
