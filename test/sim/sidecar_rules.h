// The share rules of a simulated world: what the operator has asked for, and how the sidecar hears of it.
//
// The checkers read what a rule means for each version from here. That is derived from the commands and the tasks, as
// docs/releases.md defines it. The core's own memory of a rule is only carried from one sidecar to the next.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "share/rule.h"
#include "share/rule_memory.h"
#include "sidecar/policy/share_rules.h"

namespace shoal::test {

class World;
struct Start;

/// These are the values of the tag `version`. A version's number is its index here.
inline constexpr std::array<std::string_view, 3> kTaskVersions{"v1", "v2", "v3"};

[[nodiscard]] share::Share version_share(std::size_t version, std::uint16_t amount = 0);

/// A VersionRole says what a backend's rule means for one version.
struct VersionRole {
  share::Side side = share::kOthers;
  bool is_rolled_back = false;
  bool has_existed = false;       // The version certainly had tasks when the rule was set.
  bool is_newly_at_zero = false;  // The rule has just given it 0%, which is a rollback if it has tasks.
  // Each of these is kNever while the state lasts, and empty if it has never begun.
  std::optional<Instant> standby_until;
  std::optional<Instant> moves_clients_until;
  std::optional<Instant> rollback_until;

  /// Returns true also if it is open whether the version had tasks when it got 0%.
  [[nodiscard]] bool may_be_rolled_back() const { return rollback_until == kNever; }
  [[nodiscard]] bool is_chosen() const { return standby_until != kNever; }
  [[nodiscard]] bool moves_clients() const { return moves_clients_until == kNever; }
  /// Returns true if the version may fill the places of chosen tasks that leave.
  [[nodiscard]] bool may_succeed() const { return !is_chosen() && side == share::kOthers && !has_existed; }
};

struct RuleInForce {
  share::Rule rule;
  std::array<VersionRole, kTaskVersions.size()> roles{};
};

class WorldRules final : public sidecar::TagSource {
 public:
  explicit WorldRules(World& world) : world_(world) {}

  /// Does what `shoal share` does, also while no sidecar runs. An empty change clears the rule.
  void command(const std::string& backend, const share::Rule& change);

  /// Returns the last rule that a sidecar has been given for the backend, which may be empty.
  [[nodiscard]] const RuleInForce& of(std::string_view backend) const;
  [[nodiscard]] const VersionRole& role_of(const Start& start) const;
  /// Returns false while a new sidecar waits for the rules, or for the first announcements of the tasks.
  [[nodiscard]] bool has_heard_all() const;

  void on_sidecar_started();
  void on_sidecar_ends();
  void on_task_heard();
  void on_share_lapsed(const std::string& backend);

  [[nodiscard]] std::optional<std::string_view> find(const sidecar::TaskRecord& task,
                                                     std::string_view name) const override;

  /// A planted fault may change a rule on its way to the core.
  std::function<void(share::Rule&, sidecar::RuleSource&)> tamper;

 private:
  struct Entry {
    share::Rule commanded;
    std::uint64_t version = 0;
    std::size_t starts_before = 0;  // So many tasks had been started when the command was given.
    std::optional<share::RuleMemory> memory;
    RuleInForce in_force;
    std::uint64_t version_in_force = 0;
    bool awaits_census = false;
    bool keeps_successors = false;  // The rule has kept its share of 100%, so a deployment that is under way goes on.
  };

  void set(const std::string& backend, const share::Rule& rule);
  void deliver(const std::string& backend, bool is_new);
  void deliver_all();
  void put_in_force(const std::string& backend, const share::Rule& rule, const sidecar::RuleSource& source);
  void take_census(const std::string& backend);
  void when_sidecar_is_awake(Duration wait, const std::function<void()>& action);

  World& world_;
  std::map<std::string, Entry, std::less<>> entries_;
  RuleInForce no_rule_;
  std::uint64_t sidecars_ended_ = 0;
  bool are_awaited_ = false;
  Instant all_heard_at_ = kNever;
};

}  // namespace shoal::test
