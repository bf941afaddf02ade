// BackupOrder decides which backup server (a task with the setting task.backup) gets requests. Backups serve only while
// no active server can, and then only the backup whose name sorts first (or all, with `option allbackups`).
// This is step 6 of decide.h.
//
// HAProxy's `backup` keyword does most of the work. This class covers three gaps:
//
//   - HAProxy prefers the backup that was added first, whatever its name. A backup that it would wrongly prefer gets
//     weight 0.
//   - A slot (a reusable server from `server-template`) cannot be made a `backup` at run time. With slots, only the
//     servers that should get requests have a weight.
//   - A backup must not be enabled before the servers that take priority over it, for example while the servers are
//     being restored after a reload.
//
// The minimum number of servers in rotation (haproxy.removal_floor) applies separately to active servers and backups.
// Traffic splitting between versions applies only to active servers.
#pragma once

#include <cstdint>
#include <span>

#include "sidecar/policy/decide.h"
#include "sidecar/policy/tiers.h"

namespace shoal::sidecar {

/// A Turn is the result for one server.
struct Turn {
  std::uint16_t number = 0;  // Backups are numbered from 1. An active server has 0.
  bool is_idle = false;      // True if the server is a backup, and other servers get the requests.
  bool has_weight = true;    // If false, the server needs weight 0, or it would get requests meant for another server.
  bool must_wait = false;    // True if a server of higher priority has to be enabled first.
};

class BackupOrder {
 public:
  /// `planned` holds the preliminary decisions: which servers stay in rotation, and the weight that each would have if
  /// it got requests.
  BackupOrder(const BackendPolicy& policy, const Tiers& tiers, std::span<const Candidate> servers,
              std::span<const Decision> planned);

  /// Returns the next server's Turn. Call this once for each server, in order. The caller may then modify that server's
  /// entry in `planned`, which is not read again.
  Turn next_turn();

 private:
  [[nodiscard]] bool is_backup(std::size_t i) const { return i + policy_.backups.count >= servers_.size(); }
  [[nodiscard]] bool stays(std::size_t i) const;
  [[nodiscard]] bool is_usable(std::size_t i) const;
  [[nodiscard]] bool is_open(std::size_t i) const;
  [[nodiscard]] bool is_on_its_way(std::size_t i) const;
  [[nodiscard]] bool is_idle(std::size_t i) const;
  [[nodiscard]] bool hides_worse_backup(std::size_t i) const;
  [[nodiscard]] bool has_weight(std::size_t i) const;
  [[nodiscard]] std::size_t find_lead() const;

  const BackendPolicy& policy_;
  const Tiers& tiers_;
  std::span<const Candidate> servers_;
  std::span<const Decision> planned_;
  std::span<const Listing> listings_;
  std::size_t lead_ = 0;  // This is the index of the first server that can serve, or servers_.size() if none can.
  bool has_serving_slot_ = false;
  bool may_lack_tasks_ = false;

  // These fields carry state from one call of next_turn() to the next.
  std::size_t next_ = 0;
  std::size_t number_ = 1;
  std::uint32_t last_line_ = 0;
  bool must_wait_ = false;
};

}  // namespace shoal::sidecar
