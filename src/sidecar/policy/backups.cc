#include "sidecar/policy/backups.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

Relief relief_by(std::span<const Candidate> servers, bool is_atomic) {
  Relief best = Relief::kNone;
  for (const Candidate& server : servers) {
    if (server.suspicion != Suspicion::kNone || depends_on_others(server)) continue;
    if (decide_alone(server).rank != Rank::kHealthy) continue;
    best = std::max(best, is_atomic || server.position == Position::kServing ? Relief::kServing : Relief::kReady);
  }
  return best;
}

class BackupOrder {
 public:
  BackupOrder(const BackendPolicy& policy, const BackupPolicy& backups, std::span<const Candidate> servers,
              std::span<const Listing> listings, std::span<Decision> out)
      : policy_(policy), backups_(backups), servers_(servers), listings_(listings), out_(out) {}

  void run() {
    lead_ = find_first([this](std::size_t i) { return is_usable(i) && listings_[i].is_up; });
    if (lead_ == size()) lead_ = find_first([this](std::size_t i) { return is_usable(i); });
    number_backups();
    if (!policy_.is_atomic) {  // A file has `backup` lines, sorted by name.
      correct_order();
      stand_in_for_keyword();
    }
    make_backups_wait();
  }

 private:
  [[nodiscard]] std::size_t size() const { return servers_.size(); }
  [[nodiscard]] bool is_backup(std::size_t i) const { return i >= backups_.active; }

  template <typename Condition>
  [[nodiscard]] std::size_t find_first(const Condition& holds) const {
    std::size_t i = 0;
    while (i < size() && !holds(i)) ++i;
    return i;
  }

  /// It is meant to get requests, and not just until another has taken its place.
  [[nodiscard]] bool stays(std::size_t i) const {
    const Decision& decision = out_[i];
    const bool may_yield = is_backup(i) ? decision.rank > Rank::kUnproven : yields_to_relief(decision.rank);
    if (decision.mark != Mark::kNone || (decision.is_deferred && may_yield)) return false;
    return wants_rotation(decision.goal) || (decision.goal == Goal::kNone && decision.weight > 0);
  }

  [[nodiscard]] bool is_usable(std::size_t i) const {
    return stays(i) && servers_[i].health != Health::kDown &&
           (out_[i].goal == Goal::kInRotation || servers_[i].present_weight > 0);
  }

  [[nodiscard]] bool is_open(std::size_t i) const {
    return policy_.is_atomic ? out_[i].weight > 0 : servers_[i].position == Position::kServing;
  }

  [[nodiscard]] bool is_on_its_way(std::size_t i) const {
    const bool stands_by = out_[i].standby != Standby::kNo && (listings_[i].is_up || policy_.is_atomic);
    return stays(i) && listings_[i].is_expected && !is_open(i) && !stands_by;
  }

  void number_backups() {
    const bool is_their_turn = is_backup(lead_) && lead_ < size() && !backups_.has_static_server;
    std::size_t number = 1;
    for (std::size_t i = backups_.active; i < size(); ++i) {
      out_[i].backup_number = static_cast<std::uint16_t>(std::min<std::size_t>(number, UINT16_MAX));
      out_[i].is_idle_backup = !is_their_turn || (i != lead_ && !backups_.uses_all);
      if (servers_[i].is_wanted() && servers_[i].probe != Probe::kDead) ++number;
    }
  }

  void take_weight(std::size_t i) {
    if (!wants_rotation(out_[i].goal) || out_[i].mark != Mark::kNone) return;
    out_[i].weight = 0;
    out_[i].standby = Standby::kWithoutWeight;
  }

  void correct_order() {
    std::uint32_t last_line = 0;  // Of the better ones.
    for (std::size_t i = backups_.active; i < size() && !backups_.uses_all; ++i) {
      if (listings_[i].is_slot) continue;
      if (listings_[i].line < last_line) take_weight(i);
      if (is_usable(i) && listings_[i].is_up) last_line = std::max(last_line, listings_[i].line);
    }
  }

  void stand_in_for_keyword() {
    bool has_serving_slot = false;
    for (std::size_t i = backups_.active; i < size(); ++i) {
      if (!listings_[i].is_slot) continue;
      if (out_[i].is_idle_backup) take_weight(i);
      has_serving_slot = has_serving_slot || (!out_[i].is_idle_backup && listings_[i].is_up);
    }
    // With a weight, an active server would share the requests with the backup as soon as its check passes.
    for (std::size_t i = 0; i < backups_.active && has_serving_slot; ++i) take_weight(i);
  }

  void make_backups_wait() {
    const bool has_active = !is_backup(find_first([this](std::size_t i) { return stays(i) && is_open(i); }));
    const bool may_lack_tasks = !has_active && (!policy_.knows_all_sides || policy_.awaits_rules);
    bool must_wait = !has_active && !is_backup(find_first([this](std::size_t i) { return is_on_its_way(i); }));
    for (std::size_t i = backups_.active; i < size(); ++i) {
      if (stays(i) && (must_wait || (may_lack_tasks && listings_[i].is_new))) hold_back(i);
      must_wait = must_wait || (!backups_.uses_all && is_on_its_way(i));
    }
  }

  void hold_back(std::size_t i) {
    if (!policy_.is_atomic) {
      out_[i].awaits_turn = !is_open(i);
    } else if (servers_[i].present_weight == 0) {
      out_[i].goal = Goal::kUnverified;
      out_[i].weight = 0;
    }
  }

  const BackendPolicy& policy_;
  const BackupPolicy& backups_;
  std::span<const Candidate> servers_;
  std::span<const Listing> listings_;
  std::span<Decision> out_;
  std::size_t lead_ = 0;  // The first server that can serve; size() if none can.
};

}  // namespace

BackupSummary decide_with_backups(const BackendPolicy& policy, const BackupPolicy& backups,
                                  std::span<const Candidate> servers, std::span<const Listing> listings,
                                  std::span<Decision> out, share::WeightPlan& plan) {
  SHOAL_ASSERT(servers.size() == listings.size() && servers.size() == out.size());
  const std::size_t active = backups.active;
  BackendPolicy of_active = policy;
  of_active.relief = relief_by(servers.subspan(active), policy.is_atomic);
  const BackendPolicy of_backups{.floor_percent = backups.uses_all ? policy.floor_percent : 0,
                                 .is_atomic = policy.is_atomic,
                                 .relief = relief_by(servers.first(active), policy.is_atomic)};
  const BackupSummary summary{decide(of_active, servers.first(active), out.first(active), plan),
                              decide(of_backups, servers.subspan(active), out.subspan(active), plan)};
  BackupOrder(policy, backups, servers, listings, out).run();
  return summary;
}

}  // namespace shoal::sidecar
