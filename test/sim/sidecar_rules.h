// WorldRules stores the simulated operator's rules and delivers them to the sidecar. A rule gives each version of a
// backend a share of the traffic. Versions with a share above 0% are *chosen*, and the others are on *standby*.
//
// For the simulation's checkers, WorldRules also computes the expected role of each version, following
// docs/reference/releases.md. It uses only the operator's commands and the simulated tasks for this. The sidecar's own
// record of a rule's history (RuleMemory) is passed on when the sidecar restarts, and read only by note_stand_ins().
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
  bool has_existed = false;  // True if the version certainly had tasks when the rule was set.
  // True if the latest rule set this version to 0%. That counts as a rollback if the version has tasks.
  bool is_newly_at_zero = false;
  bool has_stood_in = false;  // True if the version has ever served in place of the chosen ones.
  // These fields record when the version last left each of three states: standby, standby with its servers disabled
  // (`shoal share --move-clients`), and may_be_rolled_back(). A field is kNever while its state lasts, and empty if the
  // state never began.
  std::optional<Instant> standby_until;
  std::optional<Instant> moves_clients_until;
  std::optional<Instant> rollback_until;

  /// Returns true if the version is or might be rolled back. The answer is uncertain when it is unknown whether the
  /// version had tasks at the time it was set to 0%.
  [[nodiscard]] bool may_be_rolled_back() const { return rollback_until == kNever; }
  [[nodiscard]] bool is_chosen() const { return standby_until != kNever; }
  [[nodiscard]] bool moves_clients() const { return moves_clients_until == kNever; }
  /// Returns true if this standby version is not named in the rule and might have first appeared after the rule was
  /// set. The sidecar takes such a version for a rolling deployment, and lets its tasks replace chosen tasks that stop.
  [[nodiscard]] bool may_succeed() const { return !is_chosen() && side == share::kOthers && !has_existed; }
};

struct RuleInForce {
  share::Rule rule;
  std::array<VersionRole, kTaskVersions.size()> roles{};
};

class WorldRules final : public sidecar::TagSource {
 public:
  explicit WorldRules(World& world) : world_(world) {}

  /// Applies a change like `shoal share`, even if no sidecar is running. An empty change clears the rule.
  void command(const std::string& backend, const share::Rule& change);

  /// Returns the backend's rule as last delivered to a sidecar. The rule may be empty.
  [[nodiscard]] const RuleInForce& of(std::string_view backend) const;
  [[nodiscard]] const VersionRole& role_of(const Start& start) const;
  /// Returns false while a new sidecar waits for the rules, or for the first announcements of the tasks.
  [[nodiscard]] bool has_heard_all() const;

  void on_sidecar_started();
  void on_sidecar_ends();
  void on_task_heard();
  void on_share_lapsed(const std::string& backend);
  /// Notes which versions the sidecar has decided to let stand in. HAProxy's table cannot show that, because a fault
  /// may keep the decision from taking effect. The simulator `versions` checks that this record is complete.
  void note_stand_ins(const std::string& backend);

  [[nodiscard]] std::optional<std::string_view> find(const sidecar::TaskRecord& task,
                                                     std::string_view name) const override;

  /// Tests set this hook to inject a fault by changing a rule before the sidecar receives it.
  std::function<void(share::Rule&, sidecar::RuleSource&)> tamper;

 private:
  struct Entry {
    share::Rule commanded;
    std::uint64_t version = 0;
    std::size_t starts_before = 0;  // Counts the tasks that had been started before the operator's command.
    std::optional<share::RuleMemory> memory;
    RuleInForce in_force;
    std::uint64_t version_in_force = 0;
    bool awaits_census = false;
    // True if the same version has 100% before and after the latest change of the rule. Such a change does not
    // interrupt a rolling deployment that is replacing that version.
    bool keeps_successors = false;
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
