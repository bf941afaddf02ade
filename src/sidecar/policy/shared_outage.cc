#include "sidecar/policy/shared_outage.h"

#include "sidecar/policy/tiers.h"

namespace shoal::sidecar {
namespace {

struct OutageSigns {
  bool has_ready_server = false;  // Servers of a rolled-back version do not count.
  bool has_troubled_chosen = false;
  bool has_lost_chosen = false;
  bool has_standby = false;
  bool has_good_standby = false;
  bool has_fresh_standby = false;
};

OutageSigns outage_signs(const BackendPolicy& policy, std::span<const Candidate> servers) {
  const Tiers tiers(policy);
  OutageSigns signs;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const Candidate& server = servers[i];
    if (server.intent != Intent::kServe || server.mark != Mark::kNone || server.probe == Probe::kDead) continue;
    const Tier tier = tiers.of(server);
    const bool is_good = server.suspicion <= Suspicion::kSlight;
    if (tier != Tier::kRolledBack && server.suspicion != Suspicion::kUnready && passes_limits(server))
      signs.has_ready_server |= server.can_serve();
    // A server is on "standby" if its version is not meant to get requests. Count a backup server as standby whatever
    // its version, because a healthy backup also shows that the outage does not affect all tasks.
    const bool is_backup = i + policy.backups.count >= servers.size();
    if (tier == Tier::kChosen && !is_backup) {
      signs.has_troubled_chosen |= !is_good;
      signs.has_lost_chosen |= server.suspicion == Suspicion::kLost && server.position != Position::kClosed;
    } else {
      signs.has_standby = true;
      signs.has_good_standby |= is_good;
      signs.has_fresh_standby |= is_good && server.is_fresh;
    }
  }
  return signs;
}

}  // namespace

OutagePhase SharedOutage::update(Instant now, const BackendPolicy& policy, std::span<const Candidate> servers,
                                 bool asks_members) {
  const OutageSigns signs = outage_signs(policy, servers);
  if (had_ready_server_ && !signs.has_ready_server) onset_until_ = now + kSpread;
  had_ready_server_ = signs.has_ready_server;

  // Assume that the state found by the previous update has lasted until this call.
  if (was_shared_ || (was_unanswered_ && now - unanswered_since_ >= kAnswersWithin)) recovery_until_ = now + kSpread;
  if (!was_unanswered_) unanswered_since_ = now;
  was_shared_ = signs.has_troubled_chosen && signs.has_standby && !signs.has_good_standby;
  was_unanswered_ = asks_members && signs.has_lost_chosen && signs.has_standby && !signs.has_fresh_standby;
  if (!signs.has_troubled_chosen) recovery_until_ = {};

  if (now < recovery_until_) return OutagePhase::kRecovery;
  return now < onset_until_ ? OutagePhase::kOnset : OutagePhase::kNone;
}

Instant SharedOutage::next_deadline(Instant now) const {
  return earlier(now < onset_until_ ? onset_until_ : kNever, now < recovery_until_ ? recovery_until_ : kNever);
}

}  // namespace shoal::sidecar
