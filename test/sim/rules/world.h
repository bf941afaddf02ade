// Members with the program's own RuleBook and RuleSync. Simulated are time, the network, each member's clock, and
// gossip, which tells each member of joins, tags and failures late, and of a partition only after some seconds.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "share/rule_sync.h"

namespace shoal::test::rules {

enum class Plant : std::uint8_t {
  kNone,
  kTiesStay,         // Of two rules with one version, each member keeps its own.
  kOnlyPulls,        // The member that is asked takes nothing.
  kClockAlone,       // A command's version is its clock's.
  kNeverWaits,       // A new sidecar enables servers at once.
  kAnnouncesNothing  // Announcements carry no rule.
};

class World;

class Member final : private share::RuleSync::Host {
 public:
  Member(World& world, std::string node, bool as_sidecar, Rng rng);

  const std::string name;
  const bool is_sidecar;
  bool is_alive = true;
  bool is_released = false;  // A task that knows no rules.
  int side = 0;              // Of a partition.
  std::int64_t clock_ms = 0;
  share::RuleBook book;
  share::RuleSync sync;
  std::map<std::string, bool> sees;  // Living members, and whether each is a sidecar.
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
  /// Tasks are not told of each other: for a crowd.
  bool tells_only_of_sidecars = false;
  /// Called when a sidecar enables a server of the backend "web".
  std::function<void(const Member&)> on_enable;
  std::size_t requests = 0;
  std::size_t most_open = 0;  // At one member.

  Member& start(bool is_sidecar, bool is_released = false);
  void kill(Member& member);
  /// With false everybody is on one side again.
  void partition(bool is_cut);
  /// As `shoal share`: a look at the sidecars that answer, then the rule to each.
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
  std::vector<std::unique_ptr<Member>> members_;  // A name is the index.
  std::multimap<Instant, std::function<void()>> events_;
};

}  // namespace shoal::test::rules
