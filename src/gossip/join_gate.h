// JoinGate keeps a new sidecar (the shoal process beside HAProxy) unready until it has found its gossip cluster. If a
// seed (an address or host name in gossip.join) rejects the sidecar, for example over a wrong key or label, the sidecar
// learns of no servers to add to HAProxy. Staying unready keeps a rolling deployment from replacing working proxies
// with that empty HAProxy.
//
// The gate opens permanently as soon as either condition holds:
//   - The sidecar knows a live member that is not itself waiting for its gate to open.
//   - Every address of every seed has been tried, and none rejected the sidecar. It is then among the cluster's first
//     members. If it is itself a seed, it also waits kFoundWithin, so that an existing cluster can contact it.
//
// A successful join is not enough, because two new sidecars with the same wrong key can join each other.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "admin/blockers.h"
#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::gossip {

/// A sidecar's gossip tag `state` has this value while its gate is closed.
inline constexpr std::string_view kStateJoining = "starting";

class JoinGate {
 public:
  /// If a seed rejects us and then becomes unreachable, its rejection still counts for this long. A shorter time could
  /// open the gate while the seed is merely restarting. A longer time delays readiness if the seed is gone for good.
  static constexpr Duration kRestartTakes = 10s;
  /// In a running cluster, some member contacts its seeds every 500 ms on average (serf::Seeds::kClusterRound). This
  /// wait is ten times as long.
  static constexpr Duration kFoundWithin = 5s;

  /// `seeds` is the number of seeds, which the other methods identify by index. Without seeds, the gate starts open.
  explicit JoinGate(std::size_t seeds = 0) : seeds_(seeds), is_open_(seeds == 0) {}

  /// Sets the addresses that a seed resolves to. The caller omits this node and known live members, since they need no
  /// join.
  void on_resolved(std::size_t seed, std::span<const Endpoint> addresses);
  /// Records that a seed resolves to this node. Call this before `on_resolved`.
  void on_own_address(Instant now);
  /// Records a failed DNS lookup. The seed keeps its previous addresses.
  void on_lookup_failed(std::size_t seed);
  /// `error` is empty if the join succeeded.
  void on_join(Instant now, const Endpoint& to, std::string_view error);
  /// Call this on learning of a live member that is not waiting for its own gate to open.
  void on_settled_member() { open(); }
  void on_deadline(Instant now);

  [[nodiscard]] Instant next_deadline() const { return is_open_ ? kNever : wait_until_; }
  [[nodiscard]] bool is_open() const { return is_open_; }
  /// Returns true if the gate is closed, and the first lookup or join of some seed has not ended yet.
  [[nodiscard]] bool has_untried_seed() const;
  /// Adds a blocker (a reason for being unready) for each address that rejects this sidecar. Addresses that have not
  /// been tried yet add none.
  void add_blockers(admin::Blockers& out) const;

 private:
  struct Address {
    Endpoint place;
    bool is_tried = false;
    // This is empty if the join succeeded, or if the address is unreachable and has not rejected us recently.
    std::string refusal{};
    Instant refused_at{};
  };
  struct Seed {
    bool is_looked_up = false;
    std::vector<Address> addresses;
  };

  void open();
  void open_if_clear();

  std::vector<Seed> seeds_;
  bool is_open_;
  bool is_a_seed_ = false;
  // A sidecar that is itself a seed waits until this time to be contacted. kNever means that it is not waiting.
  Instant wait_until_ = kNever;
};

}  // namespace shoal::gossip
