// A backend with backups (task.backup): they get requests only while no active server can, and then only the first by
// name. This is step 6 of decide.h.
//
// HAProxy's `backup` does most of this. Three things are left:
//
//   Order   HAProxy prefers the backup that was added first. One that it would wrongly prefer gets weight 0.
//   Slots   A slot cannot become a `backup`. Only the servers whose turn it is have a weight.
//   Wait    No backup is opened before those that precede it, as when a new process is being filled.
//
// Active servers and backups each have a floor of their own, and shares apply to the active ones alone.
#pragma once

#include <cstdint>
#include <span>

#include "sidecar/policy/decide.h"
#include "sidecar/policy/tiers.h"

namespace shoal::sidecar {

/// What the order of the backups means for one server.
struct Turn {
  std::uint16_t number = 0;  // The first backup has 1, and an active server 0.
  bool is_idle = false;      // It is a backup, and others get the requests.
  bool has_weight = true;    // If false, HAProxy would send it requests that are due to another server.
  bool must_wait = false;    // A server that precedes it has yet to be opened.
};

class BackupOrder {
 public:
  /// `planned` says which servers the floor keeps, and which weight each would have if it were its turn.
  BackupOrder(const BackendPolicy& policy, const Tiers& tiers, std::span<const Candidate> servers,
              std::span<const Decision> planned);

  /// Returns the turn of each server in their order. It does not read the plans of earlier servers again.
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
  std::size_t lead_ = 0;  // The first server that can serve, or the number of servers if none can.
  bool has_serving_slot_ = false;
  bool may_lack_tasks_ = false;

  // These sum up the servers that have been given their turn.
  std::size_t next_ = 0;
  std::size_t number_ = 1;
  std::uint32_t last_line_ = 0;
  bool must_wait_ = false;
};

}  // namespace shoal::sidecar
