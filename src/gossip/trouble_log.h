// TroubleLog reports gossip problems in two ways. It keeps a finding for `shoal doctor` until the cause is gone, and it
// writes a rate-limited log message.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "admin/findings.h"
#include "base/log.h"
#include "config/config.h"
#include "gossip/admission.h"
#include "gossip/gossip_troubles.h"
#include "gossip/refused_networks.h"
#include "gossip/seed_trouble.h"
#include "serf/outbox.h"

namespace shoal::gossip {

class TroubleLog {
 public:
  TroubleLog(const config::Config& config, const Admission& admission, Log& log)
      : config_(config), admission_(admission), log_(log) {}

  // These four methods report events from the serf node. `own` is the address that this node advertises.
  void on_conflict(Instant now, const serf::ConflictEvent& conflict);
  void on_rename(const serf::RenameEvent& rename, const Endpoint& own);
  void on_blocked(Instant now, const serf::BlockedEvent& blocked, const Endpoint& own);
  void on_foreign(Instant now, const serf::ForeignEvent& foreign);
  /// Reports that gossip from this address, or about a member with it, was refused because it is not admitted.
  void on_not_allowed(Instant now, const IpAddress& address);

  /// Reports that a seed's host name could not be resolved. `seed` is an entry of the setting gossip.join.
  void on_seed_unresolved(Instant now, const std::string& seed, std::string_view reason);
  /// Reports a failed push/pull (a full state exchange). A warning is logged only if the peer is a seed and this node
  /// has never joined the cluster. A finding is added only if, in addition, this node knows no live member.
  void on_join_failed(Instant now, const serf::JoinEvent& join, bool has_joined, bool is_alone);

  // These five methods remove the findings that the event resolves.
  void on_seed_looked_up(std::string_view seed) { troubles_.forget_seed(seed); }
  void on_joined();
  void on_member_alive(const serf::MemberEvent& event, const Endpoint& at);
  void on_member_gone(std::string_view name) { troubles_.on_member_gone(name); }
  void on_settings_changed();

  void add_findings(Instant now, std::vector<admin::Finding>& out) const { troubles_.tell(now, out); }

 private:
  const config::Config& config_;
  const Admission& admission_;
  Log& log_;
  GossipTroubles troubles_;
  SeedTrouble seed_trouble_;
  RefusedNetworks refused_networks_;
  // These are the earliest times at which each kind of warning may be logged again.
  Instant conflict_after_{};
  Instant blocked_after_{};
  std::array<Instant, static_cast<std::size_t>(swim::Refusal::kCount)> foreign_after_{};
};

}  // namespace shoal::gossip
