// World simulates how cluster members synchronize their traffic-splitting rules, using the real RuleBook and RuleSync.
// Time, the network, clock skew and gossip are simulated. Gossip reports joins and tag changes after a short delay, and
// failures and partitions after several seconds.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "share/rule_sync.h"

namespace shoal::test::rules {

/// A Plant is a deliberately injected bug that the simulation must detect.
enum class Plant : std::uint8_t {
  kNone,
  kTiesStay,         // When two rules have the same timestamp, each member keeps the rule that it already has.
  kOnlyPulls,        // A member ignores the rules that are included in a sync request.
  kClockAlone,       // A new rule is stamped with the local time, even if the current rule has a later timestamp.
  kNeverWaits,       // A new sidecar enables servers without waiting for the rules.
  kAnnouncesNothing  // A task omits its backend's rule when it announces itself to a sidecar.
};

class World;

class Member final : private share::RuleSync::Host {
 public:
  Member(World& world, std::string node, bool as_sidecar, Rng rng);

  const std::string name;
  const bool is_sidecar;
  bool is_alive = true;
  bool is_prototype = false;  // True if the task is of shoal's Go prototype, which knows no rules.
  int side = 0;               // The member is on this side of a network partition.
  std::int64_t clock_ms = 0;
  share::RuleBook book;
  share::RuleSync sync;
  // Holds the names of the peers that this member considers alive. The value is true if the peer is a sidecar.
  std::map<std::string, bool> sees;
  share::DigestText tag;
  Instant timer = kNever;
  std::size_t requests_open = 0;
  std::vector<Instant> requests_got;
  bool has_server_waiting = false;

  void merge(const share::VersionedRule& rule, std::string_view from) override;

 private:
  [[nodiscard]] std::size_t members() const override;
  [[nodiscard]] std::string pick_task(Rng& rng) const override;

  World& world_;
};

class World {
 public:
  World(std::uint64_t seed, Plant planted) : rng(seed), plant(planted) {}

  Rng rng;
  const Plant plant;
  std::uint32_t loss_ppm = 0;
  std::uint32_t repeat_ppm = 0;
  Duration gossip_delay = 500ms;
  /// If true, gossip reports only sidecars and no tasks, which keeps the simulation of a large cluster fast.
  bool tells_only_of_sidecars = false;
  /// This callback runs when a sidecar enables a server of the backend "web".
  std::function<void(const Member&)> on_enable;
  std::size_t requests = 0;
  std::size_t most_open = 0;  // Records the highest number of requests that any one member had outstanding.

  Member& start(bool is_sidecar, bool is_prototype = false);
  void kill(Member& member);
  /// Splits the members randomly into two sides if `is_cut` is true, and heals the partition otherwise.
  void partition(bool is_cut);
  /// Simulates running `shoal share` on member `at`, and returns the new rule. The rule gets a later timestamp than any
  /// copy that the reachable sidecars have, and is then sent to them.
  share::VersionedRule command(Member& at, std::string_view backend, std::string_view text);
  void run_for(Duration time);

  [[nodiscard]] Instant now() const { return now_; }
  [[nodiscard]] std::vector<Member*> living() const;
  [[nodiscard]] std::size_t size() const { return members_.size(); }
  [[nodiscard]] Member& find(const std::string& name) const { return *members_[std::stoul(name)]; }

 private:
  void after(Duration delay, std::function<void()> action) { events_.emplace(now_ + delay, std::move(action)); }
  void send(const Member& from, const Member& to, const std::function<void()>& arrive);
  void gossip(Member& of, Duration least);
  void tell(Member& to, Member& of);
  void announce(Member& task, Member& sidecar);
  void request(Member& from, const share::RuleSync::Request& request);
  void pump(Member& member);

  Instant now_{};
  std::vector<std::unique_ptr<Member>> members_;  // A member's name is its index in this vector, in decimal.
  std::multimap<Instant, std::function<void()>> events_;
};

}  // namespace shoal::test::rules
