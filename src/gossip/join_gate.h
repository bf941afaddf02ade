// Whether a new sidecar has found its cluster. One that a seed refuses (another key, another label) gets no tasks, and
// a deployment must not put it in the place of the proxies that serve.
//
// The gate opens, for good, as soon as
//   - a living member is known that is not itself waiting at its gate, or
//   - every address of every seed has been tried, and none refuses: this is the first proxy, or one of the first.
//     If it is a seed itself it waits a little longer, since a cluster that runs would find it by that address.
// So a join alone does not open it: two sidecars with the same wrong key join each other.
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

/// The tag `state` of a sidecar whose gate is closed.
inline constexpr std::string_view kStateJoining = "starting";

class JoinGate {
 public:
  /// A seed that has refused and then is silent counts for so long still: its sidecar may be restarting.
  static constexpr Duration kRestartTakes = 10s;
  /// Ten times as long as it takes, on average, until some member looks at its seeds again (serf/seeds.h).
  static constexpr Duration kFoundWithin = 5s;

  /// Open when there are no seeds. The caller knows them by index.
  explicit JoinGate(std::size_t seeds = 0) : seeds_(seeds), is_open_(seeds == 0) {}

  /// What a seed stands for now, without this node and living members, which are not joined.
  void on_resolved(std::size_t seed, std::span<const Endpoint> addresses);
  /// A seed stands for this node. Before on_resolved.
  void on_own_address(Instant now);
  /// DNS has failed, which does not say that the seed's addresses are gone.
  void on_lookup_failed(std::size_t seed);
  /// `error`: empty for a join that has succeeded.
  void on_join(Instant now, const Endpoint& to, std::string_view error);
  /// A living member is known that is not waiting at its own gate.
  void on_settled_member() { open(); }
  void on_deadline(Instant now);

  [[nodiscard]] Instant next_deadline() const { return is_open_ ? kNever : wait_until_; }
  [[nodiscard]] bool is_open() const { return is_open_; }
  /// One for each address that refuses. None while the gate only waits for the first attempts to end.
  void add_blockers(admin::Blockers& out) const;

 private:
  struct Address {
    Endpoint place;
    bool is_tried = false;
    std::string refusal{};  // Empty: it was joined, or nobody is there.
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
  Instant wait_until_ = kNever;  // For members to find it; kNever: it does not wait.
};

}  // namespace shoal::gossip
