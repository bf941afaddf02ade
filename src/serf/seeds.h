// Finding the cluster and never losing it: the seeds of `gossip.join` are resolved anew and joined for ever.
//
// While no sidecar is known (by a sidecar: no other member), rounds follow each other with a growing, jittered pause.
// After that, for life, each seed address that is no living member gets a push/pull: two sidecars that start cold with
// tasks of their own would otherwise never merge, and a new or restarted one would never be found. The members share
// that work: the more there are, the more rarely each looks.
//
// A node without contact does not wait for a name server that has just fallen silent: it tries the last answer again.
#pragma once

#include <bitset>
#include <cstdint>

#include "base/backoff.h"
#include "serf/node.h"

namespace shoal::serf {

struct SeedOptions {
  std::size_t seeds = 0;         // How many names there are; the shell knows them by index.
  Duration keep_interval = 60s;  // The slowest pace: 30 s for a sidecar, 60 s for a task.
  Duration retry_first = 250ms;
  Duration retry_most = 5s;
};

struct SeedEffect {
  enum class Kind : std::uint8_t { kResolve, kJoin };
  Kind kind = Kind::kResolve;
  std::size_t seed = 0;  // kResolve: answer with on_resolved.
  Endpoint to{};         // kJoin: Node::join.
};

/// It is neither this node's address nor a living member's.
[[nodiscard]] bool is_worth_joining(const Endpoint& address, const Node& node);

class Seeds {
 public:
  static constexpr std::size_t kSeedsMax = 64;
  static constexpr std::size_t kAddressesMax = 16;  // Of one name.
  /// Some member looks so often; but none more often than kRoundMin.
  static constexpr Duration kClusterRound = 500ms;
  static constexpr Duration kRoundMin = 2s;
  /// How long a name's addresses stand in for a missing answer. Short, since they may pass to another cluster.
  static constexpr Duration kAnswerLasts = 10s;
  using Effects = InlineVector<SeedEffect, kSeedsMax * 2>;

  Seeds(const SeedOptions& options, Rng rng);

  void start(Instant now) { next_round_ = options_.seeds == 0 ? kNever : now; }
  /// What a seed's name stands for now; empty = could not be resolved. Addresses that are ours or a living member's are
  /// not joined.
  /// `preferred`: so many of them, the first, are to be tried before the others (an SRV record's lowest priority):
  /// while nobody is known the others wait for the next round.
  void on_resolved(Instant now, std::size_t seed, std::span<const Endpoint> addresses, const Node& node, Effects& out,
                   std::size_t preferred = SIZE_MAX);
  /// Whether somebody worth having is known: decides between hurry and the slow pace.
  void on_contact(Instant now, bool known, std::size_t members_alive);
  /// A join of that address has succeeded.
  void on_joined(Instant now, const Endpoint& address, const Node& node);
  /// A member's address has changed hands. If it is a seed's, the new node there is waiting to be found.
  void on_member_replaced(Instant now);
  void on_deadline(Instant now, Effects& out);

  [[nodiscard]] Instant next_deadline() const { return next_round_; }
  [[nodiscard]] bool contact() const { return contact_; }
  [[nodiscard]] std::uint64_t rounds() const { return rounds_; }

 private:
  /// A seed address that leads to a member under another address, as through a load balancer. A join succeeds each
  /// time and is told to the whole cluster, so it is repeated at the slowest pace only.
  struct Alias {
    Endpoint address;
    Instant joined_at{};
  };

  struct Attempt {
    SeedEffect join;
    Instant resolved_at{};
  };

  void join_each(Instant now, std::size_t seed, std::span<const Endpoint> addresses, const Node& node, Effects& out);
  [[nodiscard]] bool is_fresh_alias(Instant now, const Endpoint& address) const;

  SeedOptions options_;
  Rng rng_;
  bool contact_ = false;
  DoublingWait pause_;  // Without contact.
  Duration round_{};    // With contact.
  InlineVector<Alias, kAddressesMax> aliases_;
  InlineVector<Attempt, kAddressesMax> last_attempts_;
  std::bitset<kSeedsMax> is_unanswered_;
  Instant next_round_ = kNever;
  std::uint64_t lonely_rounds_ = 0;  // Since somebody was known.
  std::uint64_t rounds_ = 0;
};

}  // namespace shoal::serf
