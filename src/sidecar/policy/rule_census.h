// RuleCensus builds this sidecar's RuleMemory for one traffic-splitting rule. The memory records which versions were
// running when the rule was set, and which of the rule's 0% shares are rollbacks. Setting a running version to 0% is a
// rollback, whereas setting 0% before a version is deployed is not.
//
// A sidecar that sees the rule being set takes the census (lists the running versions) at once. A sidecar that starts
// later normally receives the memory along with the rule. If a stored rule has no memory, the sidecar lists the
// versions that it finds.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "share/rule.h"
#include "share/rule_memory.h"

namespace shoal::sidecar {

[[nodiscard]] share::VersionId id_of_share(const share::Share& named);
/// Returns the position of the rule's share for this version, or share::kOthers if the rule does not name it.
[[nodiscard]] share::Side side_of_version(const share::Rule& rule, share::VersionId version);

class Registry;
struct TaskRecord;

class RuleCensus {
 public:
  /// Begins the census for a rule that was set before this sidecar started.
  [[nodiscard]] static RuleCensus of_found_rule(const share::Rule& rule, bool is_from_settings);
  /// Begins the census for `next`, which has just replaced the rule `last`. Call this on the census of `last`, which
  /// may be an empty rule. `has_successors` is true if a newly deployed version is taking over.
  [[nodiscard]] RuleCensus of_next_rule(const share::Rule& last, const share::Rule& next, bool has_successors) const;

  /// Merges a memory received from another member. Returns true if anything changed.
  bool adopt(const share::RuleMemory& remembered);
  /// Adds the versions of the backend's tasks to the memory once due_at() has come. Returns true if it did so.
  bool take_if_due(Instant now, const Registry& registry, std::string_view backend);
  /// A newly started sidecar may see a rule being set before it has discovered every task. This adds such
  /// late-discovered tasks to the memory, if they started before the rule was set at `set_at_ms`. Returns true if the
  /// memory changed.
  bool add_late_tasks(const Registry& registry, std::string_view backend, std::uint64_t set_at_ms);
  /// Call this once all tasks have been discovered. add_late_tasks() does nothing afterwards.
  void on_all_heard() { awaits_late_tasks_ = false; }
  /// Records a live task, and schedules the census for `all_heard_at`, when the other tasks should be known too. The
  /// task counts even if it has left by that time.
  void on_task_seen(const TaskRecord& task, Instant all_heard_at);
  /// Returns true if the memory changed.
  bool add_stand_in(share::VersionId version) { return memory_.add_stand_in(version); }
  [[nodiscard]] Instant due_at() const { return due_at_; }

  [[nodiscard]] const share::RuleMemory& memory() const { return memory_; }
  /// Returns true once it is known which 0% shares are rollbacks. Only then may the memory be sent to other members.
  [[nodiscard]] bool is_decided() const { return undecided_ == 0; }
  /// Returns a bit for each of the rule's shares that is a rollback, or may still turn out to be one.
  [[nodiscard]] std::uint8_t rolled_back() const { return memory_.rolled_back | undecided_; }

 private:
  /// Adds the task's version to `into`. If the task is running and its share's bit is set in `at_zero`, also marks that
  /// share as a rollback.
  void count_task(const TaskRecord& task, std::uint8_t at_zero, share::RuleMemory& into) const;

  share::RuleMemory memory_;
  // This collects the versions seen until `due_at_`. It is dropped if another member sends a complete memory first.
  share::RuleMemory found_;
  // Has a bit for each 0% share that will count as a rollback if the census finds a task of its version.
  std::uint8_t undecided_ = 0;
  // True if the census must add no versions to the memory. This is set if the rule changed while a newly deployed
  // version was taking over, because listing that version would make it count as an old one.
  bool keeps_seen_ = false;
  bool awaits_late_tasks_ = false;
  std::uint8_t newly_at_zero_ = 0;  // Keeps the initial value of `undecided_` for add_late_tasks().
  Instant due_at_ = kNever;
};

}  // namespace shoal::sidecar
