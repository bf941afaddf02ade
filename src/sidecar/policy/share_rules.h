// The rules for shares that are in force at this sidecar, its zone, and what each side's requests have come to. One for
// all HAProxies; decide.h acts on it.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/containers.h"
#include "base/time.h"
#include "share/counts.h"
#include "share/rule_book.h"
#include "share/weights.h"
#include "sidecar/policy/rule_census.h"
#include "sidecar/policy/traffic.h"
#include "sidecar/policy/vacancies.h"
#include "sidecar/tasks/task_record.h"

namespace shoal::sidecar {

/// The core keeps no tags, only what follows from them.
class TagSource {
 public:
  /// Empty if the task has no such tag; nothing if the task is not known (any more).
  [[nodiscard]] virtual std::optional<std::string_view> find(const TaskRecord& task, std::string_view name) const = 0;
  /// Returns true if the node is starting its first worker, and will join this backend. An empty name is the default.
  [[nodiscard]] virtual bool is_starting_for(const TaskRecord& /*node*/, std::string_view /*backend*/) const {
    return false;
  }

 protected:
  ~TagSource() = default;
};

/// Since the rule came into force.
class SideCounters {
 public:
  void add(Instant now, const LedgerEntry& entry);
  void add_ejection(bool may_be_cold);
  void add_crashes(std::uint32_t count) { counts_.crashes += count; }

  [[nodiscard]] const share::Counts& counts() const { return counts_; }
  /// Of the last 10 to 20 seconds.
  [[nodiscard]] Tally recent(Instant now) const { return recent_.at(now); }

 private:
  share::Counts counts_;
  RecentTally recent_;
};

/// Requests a second over the last few, in all HAProxies.
class RequestRate {
 public:
  void add(Instant now, double requests);
  [[nodiscard]] double at(Instant now) const;

 private:
  double rate_ = 0;
  Instant added_at_{};
};

struct RuleSource {
  std::uint64_t version = 0;  // A command's; 0: the settings.
  bool is_new = false;        // It was set while this sidecar ran.
  std::optional<share::RuleMemory> memory{};
};

struct BackendRule {
  announce::PoolName backend;
  share::Rule rule;
  std::uint64_t version = 0;  // This is the command's version, or 0 for a rule from the settings.
  std::uint64_t number = 0;   // Differs for each rule that this sidecar has had.
  std::array<SideCounters, share::kSidesMax> counters{};
  RequestRate rate;
  RuleHistory history;
  RuleCensus census;
  std::optional<share::Share> previous;  // Had 100% before the present share of 100%, if this sidecar saw that.

  /// Returns a bit for each side whose version the operator has rolled back.
  [[nodiscard]] std::uint8_t rolled_back() const { return census.rolled_back(); }
  [[nodiscard]] bool is_rolled_back(share::Side side) const { return (rolled_back() & share::side_bit(side)) != 0; }
  /// Returns the memory to pass on with the rule, if there is one yet.
  [[nodiscard]] std::optional<share::RuleMemory> memory() const {
    return census.is_decided() ? std::optional(census.memory()) : std::nullopt;
  }
  /// Returns true if the task stands by with a version that the rule does not name and has never seen.
  [[nodiscard]] bool is_new_version(const TaskRecord& task) const;
  /// Returns how many tasks the `serving` ones stand for after a rollback, if that is at least twice their number.
  /// Otherwise it returns 0.
  [[nodiscard]] std::uint64_t tasks_before_rollback(std::uint64_t serving, std::uint64_t rolled_back_tasks) const;
};

class ShareRules {
 public:
  /// A book's, and the settings'.
  static constexpr std::size_t kRulesMax = share::RuleBook::kCapacity + share::kRulesMax;
  /// From the first task that a sidecar hears of until all have announced themselves, as a rule.
  static constexpr Duration kAllHeardWithin = 3s;

  /// It outlives this. Without one no task has tags.
  void set_tag_source(const TagSource* source) { tags_ = source; }
  [[nodiscard]] const TagSource* tag_source() const { return tags_; }
  /// An empty rule ends the backend's. False if nothing has changed, or there is no room.
  bool set_rule(std::string_view backend, const share::Rule& rule, const RuleSource& source = {});
  /// An empty `tag`: no zones. False if nothing has changed.
  bool set_zone(std::string_view tag, std::string_view value);
  /// Others have rules that this sidecar has not heard yet: no server comes in, and no weight changes.
  bool set_awaited(bool is_awaited);

  /// Notes in the record what its tags say. True if that has changed. If they are not known any more it stays as it is,
  /// unless `is_rule_new`. Counts its new crashes.
  bool assign_group(TaskRecord& task, bool is_rule_new);
  void on_task_heard(Instant now, const TaskRecord& task);
  /// Its endpoint has refused a probe.
  void on_refused(TaskRecord& task);
  /// Takes the census of the backend's rule if that is due, and then returns true. REQUIRES: groups are assigned.
  bool take_census(Instant now, const Registry& registry, std::string_view backend);
  /// Empty if it has none, or that is not known.
  [[nodiscard]] std::string_view tag_of(const TaskRecord& task, std::string_view name) const;

  /// False: every task has its own weight.
  [[nodiscard]] bool is_active() const { return !rules_.empty() || has_zones() || is_awaited_; }
  [[nodiscard]] bool has_zones() const { return !zone_tag_.empty(); }
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }
  /// Before then a side may only seem to have no servers.
  [[nodiscard]] Instant all_heard_at() const { return all_heard_at_; }
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  /// Null: it has no rule.
  [[nodiscard]] const BackendRule* find(std::string_view backend) const;
  [[nodiscard]] BackendRule* find(std::string_view backend);
  /// Sorted by backend.
  [[nodiscard]] std::span<const BackendRule> all() const { return rules_.view(); }

 private:
  [[nodiscard]] std::size_t position(std::string_view backend) const;
  bool renew_rule(BackendRule& known, const RuleSource& source);
  void count_crashes(TaskRecord& task, BackendRule& rule, bool is_rule_new) const;

  const TagSource* tags_ = nullptr;
  FixedVector<BackendRule> rules_{kRulesMax};
  FixedString<255> zone_tag_;
  std::uint64_t zone_hash_ = 0;
  bool is_awaited_ = false;
  bool has_heard_a_live_task_ = false;
  Instant all_heard_at_ = kNever;
  std::uint64_t changes_ = 0;
};

}  // namespace shoal::sidecar
