// ShareRules stores the traffic-splitting rules that are in force at this sidecar, their request statistics, and the
// sidecar's zone. All HAProxies of the sidecar use the same object, and decide.h turns its rules into weights. A
// sidecar runs beside HAProxy, and a task runs one of the user's servers.
//
// A rule such as `version=v2 5%` gives a share of a backend's requests to the tasks with that tag. It divides the tasks
// into "sides": one for each share, and one for all other tasks. A rule's "memory" records which versions were running
// when it was set, and which were rolled back. The "census" builds that memory from the running tasks.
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

/// A Prospect says what a backend can expect of a task that has not announced its server yet.
enum class Prospect : std::uint8_t { kNone, kStarting, kFailing };

/// Looks up the tags of tasks, which the sidecar's core does not store itself.
class TagSource {
 public:
  /// Returns the tag's value, an empty string if the task lacks the tag, or nullopt if the task is unknown.
  [[nodiscard]] virtual std::optional<std::string_view> find(const TaskRecord& task, std::string_view name) const = 0;
  /// Returns what the tags of the task `node` show about its start, or kNone if the task is not starting for `backend`.
  /// `is_default` is true if that is the sidecar's default backend.
  [[nodiscard]] virtual Prospect prospect_of(const TaskRecord& /*node*/, std::string_view /*backend*/,
                                             bool /*is_default*/) const {
    return Prospect::kNone;
  }
  /// Returns true if the task's tags show that its worker passes its checks, whatever the task has announced.
  [[nodiscard]] virtual bool has_healthy_worker(const TaskRecord& /*task*/) const { return false; }

 protected:
  ~TagSource() = default;
};

/// Counts the requests, ejections and crashes of one side since the rule came into force.
class SideCounters {
 public:
  void add(Instant now, const LedgerEntry& entry);
  void add_ejection(bool may_be_cold);
  void add_crashes(std::uint32_t count) { counts_.crashes += count; }

  [[nodiscard]] const share::Counts& counts() const { return counts_; }
  /// Returns the counts of the last 10 to 20 seconds.
  [[nodiscard]] Tally recent(Instant now) const { return recent_.at(now); }

 private:
  share::Counts counts_;
  RecentTally recent_;
};

/// Tracks requests per second across all HAProxies, as a moving average over a few seconds.
class RequestRate {
 public:
  void add(Instant now, double requests);
  [[nodiscard]] double at(Instant now) const;

 private:
  double rate_ = 0;
  Instant added_at_{};
};

struct RuleSource {
  std::uint64_t version = 0;  // This is the revision of a rule set by a command, or 0 for a rule from the settings.
  bool is_new = false;        // True if the rule was set while this sidecar was running.
  std::optional<share::RuleMemory> memory{};
};

struct BackendRule {
  announce::PoolName backend;
  share::Rule rule;
  std::uint64_t version = 0;  // This is the revision of a rule set by a command, or 0 for a rule from the settings.
  std::uint64_t number = 0;   // This id is unique among all rules that this sidecar has had.
  std::array<SideCounters, share::kSidesMax> counters{};
  RequestRate rate;
  RuleHistory history;
  RuleCensus census;
  // If this sidecar saw 100% of the requests switch from one share to another, this is the share that lost them.
  std::optional<share::Share> previous;

  /// Returns a bit for each side whose version the operator has rolled back.
  [[nodiscard]] std::uint8_t rolled_back() const { return census.rolled_back(); }
  [[nodiscard]] bool is_rolled_back(share::Side side) const { return (rolled_back() & share::side_bit(side)) != 0; }
  /// Returns true if the side was the last to be rolled back. A rule lists its shares in the order of their commands.
  [[nodiscard]] bool is_last_rolled_back(share::Side side) const { return rolled_back() >> side == 1; }
  /// Returns the memory to send to other members with the rule, or nullopt while the census is undecided.
  [[nodiscard]] std::optional<share::RuleMemory> memory() const {
    return census.is_decided() ? std::optional(census.memory()) : std::nullopt;
  }
  /// Returns true if the rule gives the task no requests, and neither names nor remembers the task's version.
  [[nodiscard]] bool is_new_version(const TaskRecord& task) const;
  /// Estimates how many tasks carried the load before a rollback. Returns the estimate if it is at least twice
  /// `serving`, the number of tasks that carry the load after the rollback. Otherwise returns 0.
  /// `rolled_back_tasks` counts only the last version to be rolled back, because earlier ones were already idle.
  [[nodiscard]] std::uint64_t tasks_before_rollback(std::uint64_t serving, std::uint64_t rolled_back_tasks) const;
};

class ShareRules {
 public:
  /// This leaves room for the rules set by commands plus the rules from the settings.
  static constexpr std::size_t kRulesMax = share::RuleBook::kCapacity + share::kRulesMax;
  /// All tasks normally announce themselves to a new sidecar within this time of the first announcement. In test/bench,
  /// a restarted sidecar knew 10,000 tasks after 1.1 s. A longer time would delay a new sidecar's failover to standby
  /// servers.
  static constexpr Duration kAllHeardWithin = 3s;

  /// `source` must outlive this object. Without a source, no task has tags.
  void set_tag_source(const TagSource* source) { tags_ = source; }
  [[nodiscard]] const TagSource* tag_source() const { return tags_; }
  /// Sets the backend's rule, or removes it if `rule` is empty. Returns false if nothing changed or there is no room.
  bool set_rule(std::string_view backend, const share::Rule& rule, const RuleSource& source = {});
  /// Sets the sidecar's own zone, such as an availability zone. A task is in that zone if its `tag` has this `value`.
  /// An empty `tag` turns zones off. Returns false if nothing changed.
  bool set_zone(std::string_view tag, std::string_view value);
  /// Sets whether this sidecar is still waiting to receive rules from other members. While it waits, no server enters
  /// rotation and no weight changes. Returns false if nothing changed.
  bool set_awaited(bool is_awaited);

  /// Sets `task.group` (its side and zone) from the task's tags, and returns true if the group changed. If the tags are
  /// unknown, the group is left alone unless `is_rule_new`. Also counts the task's new crashes.
  bool assign_group(TaskRecord& task, bool is_rule_new);
  void on_task_heard(Instant now, const TaskRecord& task);
  /// Call this when the task's port has refused a probe. That counts as a crash if contact with the task is lost too,
  /// and the task was not leaving on purpose.
  void on_refused(TaskRecord& task);
  /// Runs the census of the backend's rule if it is due. Also adds to the memory any task that started before the rule
  /// was set, but was discovered only later. Returns true if the census ran or the memory changed.
  /// REQUIRES: assign_group() has been called for the backend's tasks.
  bool take_census(Instant now, const Registry& registry, std::string_view backend);
  /// Records in the rule's memory that `version` has served in place of the chosen version. Returns false if nothing
  /// changed.
  bool add_stand_in(BackendRule& rule, share::VersionId version);
  /// Returns the tag's value, or an empty string if the task lacks the tag or is unknown.
  [[nodiscard]] std::string_view tag_of(const TaskRecord& task, std::string_view name) const;

  /// Returns false if neither rules nor zones apply, so that every server simply gets its task's weight.
  [[nodiscard]] bool is_active() const { return !rules_.empty() || has_zones() || is_awaited_; }
  [[nodiscard]] bool has_zones() const { return !zone_tag_.empty(); }
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }
  /// Returns the time by which all tasks should have announced themselves. Before that time, a side that looks empty
  /// may still have tasks.
  [[nodiscard]] Instant all_heard_at() const { return all_heard_at_; }
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  /// Returns null if the backend has no rule.
  [[nodiscard]] const BackendRule* find(std::string_view backend) const;
  [[nodiscard]] BackendRule* find(std::string_view backend);
  /// Returns the rules, sorted by backend name.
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
