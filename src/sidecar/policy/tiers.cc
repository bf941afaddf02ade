#include "sidecar/policy/tiers.h"

#include <algorithm>

namespace shoal::sidecar {
namespace {

Tier tier_of_side(const BackendPolicy& policy, share::Side side) {
  if (policy.rule->wanted(side) > 0) return Tier::kChosen;
  if (side == share::kOthers) return Tier::kUnnamed;
  return (policy.rolled_back & share::side_bit(side)) != 0 ? Tier::kRolledBack : Tier::kStaged;
}

}  // namespace

Tiers::Tiers(const BackendPolicy& policy) : policy_(policy) {
  if (policy.rule == nullptr) return;
  by_side_.fill(Tier::kUndecided);
  by_side_[share::kOthers] = tier_of_side(policy, share::kOthers);
  const auto named = static_cast<share::Side>(policy.rule->shares.size());
  for (share::Side side = 0; side < named; ++side) by_side_[side] = tier_of_side(policy, side);
}

bool Tiers::is_canary(const Candidate& server) const {
  if (policy_.rule == nullptr || server.weight == 0 || of(server) != Tier::kChosen) return false;
  return 2 * policy_.rule->wanted(server.group.side) < share::kWhole;
}

void Tiers::survey(std::span<const Candidate> servers, std::span<const Decision> ranked) {
  bool other_works = false;
  bool rolled_back_works = false;
  bool has_unready = false;
  bool has_canary = false;
  bool has_main_version = false;
  Tier last_failing = Tier::kChosen;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const Candidate& server = servers[i];
    const Rank rank = ranked[i].rank;
    if (rank >= Rank::kUnavailable || !server.can_serve()) continue;
    const bool is_backup = i + policy_.backups.count >= servers.size();
    const Tier tier = is_backup ? of_backup(server) : of(server);
    const bool works = seems_to_work(rank) && !(policy_.ejects && !is_backup && server.health == Health::kUseless);
    if (!seems_to_work(rank)) last_failing = std::max(last_failing, tier);
    if (tier == Tier::kChosen && !is_backup) (is_canary(server) ? has_canary : has_main_version) = true;
    if (tier == Tier::kRolledBack) {
      rolled_back_works = rolled_back_works || works;
    } else {
      other_works = other_works || works;
      has_unready = has_unready || (rank == Rank::kUnready && !is_backup);
    }
  }
  has_alternative_ = other_works || (has_unready && policy_.outage != OutagePhase::kNone);
  const bool all_fail = !other_works && (has_alternative_ || !rolled_back_works);
  if (!all_fail || !policy_.knows_all_sides || policy_.awaits_rules) return;
  recalls_before_ = last_failing;
  has_only_failing_canaries_ = has_canary && !has_main_version;
}

bool Tiers::is_recalled(const Candidate& server) const {
  const bool precedes =
      of(server) < recalls_before_ || (has_only_failing_canaries_ && of(server) == Tier::kChosen && !is_canary(server));
  // A failing server may return to rotation only if its task is reachable and reports an unready worker. If the task is
  // unreachable, another program may have taken the address while the server was out of rotation.
  return precedes && server.position == Position::kClosed && server.can_serve() &&
         server.suspicion == Suspicion::kUnready && server.probe == Probe::kAccepts && server.expiry == Expiry::kNone;
}

}  // namespace shoal::sidecar
