// Reports what goes wrong in gossip. Each trouble becomes a finding for `shoal doctor`, which lasts until its cause is
// gone, and a line in the log, which is repeated only after a pause.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "admin/findings.h"
#include "base/log.h"
#include "config/config.h"
#include "gossip/gossip_troubles.h"
#include "gossip/refused_networks.h"
#include "gossip/seed_trouble.h"
#include "serf/outbox.h"

namespace shoal::gossip {

class TroubleLog {
 public:
  TroubleLog(const config::Config& config, Log& log) : config_(config), log_(log) {}

  // These report the node's events. `own` is the address that this node advertises.
  void on_conflict(Instant now, const serf::ConflictEvent& conflict);
  void on_rename(const serf::RenameEvent& rename, const Endpoint& own);
  void on_blocked(Instant now, const serf::BlockedEvent& blocked, const Endpoint& own);
  void on_foreign(Instant now, const serf::ForeignEvent& foreign);
  /// Returns true, and reports it, if gossip.public_needs_key forbids reading anything from this address.
  [[nodiscard]] bool shuts_out(Instant now, const IpAddress& source);

  /// Reports a seed whose name has no address. `seed` is written as in gossip.join.
  void on_seed_unresolved(Instant now, const std::string& seed, std::string_view reason);
  /// Reports a failed push/pull. It is a warning only if it was with a seed and this node has never joined, and a
  /// finding only if this node also knows no living member.
  void on_join_failed(Instant now, const serf::JoinEvent& join, bool has_joined, bool is_alone);

  // These end the findings whose cause is gone.
  void on_seed_looked_up(std::string_view seed) { troubles_.forget_seed(seed); }
  void on_joined();
  void on_member_alive(const serf::MemberEvent& event, const Endpoint& at);
  void on_member_gone(std::string_view name) { troubles_.on_member_gone(name); }
  void on_settings_changed();

  void add_findings(Instant now, std::vector<admin::Finding>& out) const { troubles_.tell(now, out); }

 private:
  void on_not_allowed(Instant now, const IpAddress& address);

  const config::Config& config_;
  Log& log_;
  GossipTroubles troubles_;
  SeedTrouble seed_trouble_;
  RefusedNetworks refused_networks_;
  // Each kind of warning may be logged again from this time on.
  Instant conflict_after_{};
  Instant blocked_after_{};
  std::array<Instant, static_cast<std::size_t>(swim::Refusal::kCount)> foreign_after_{};
};

}  // namespace shoal::gossip
