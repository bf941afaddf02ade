// Makes and keeps the memory (share/rule_memory.h) of one rule at this sidecar.
//
// A sidecar that sees a rule being set notes at once which versions run. A sidecar that starts later gets the memory
// with the rule. If none comes, as from older members, it notes the versions that it finds.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "share/rule.h"
#include "share/rule_memory.h"

namespace shoal::sidecar {

class Registry;
struct TaskRecord;

class RuleCensus {
 public:
  /// Begins the census of a rule that is older than this sidecar.
  [[nodiscard]] static RuleCensus of_found_rule(const share::Rule& rule, bool is_from_settings);
  /// Begins the census of the rule that has just replaced `last`, which is this object's. `last` may be empty.
  [[nodiscard]] RuleCensus of_next_rule(const share::Rule& last, const share::Rule& next, bool has_successors) const;

  /// Takes what others remember of the rule. Returns true if anything has changed.
  bool adopt(const share::RuleMemory& remembered);
  /// Adds the versions of the backend's tasks to the memory once `due_at` has come. Returns true if it did so.
  bool take_if_due(Instant now, const Registry& registry, std::string_view backend);
  /// A new sidecar may see a rule being set before it has heard of every task. This adds the tasks that have announced
  /// themselves since, but started before `set_at_ms`. Returns true if the memory has changed.
  bool add_late_tasks(const Registry& registry, std::string_view backend, std::uint64_t set_at_ms);
  /// Tells the census that no further task is late.
  void on_all_heard() { awaits_late_tasks_ = false; }
  /// Tells the census of a live task. It waits for the others until `all_heard_at`, and counts this one even if it has
  /// left by then.
  void on_task_seen(const TaskRecord& task, Instant all_heard_at);
  [[nodiscard]] Instant due_at() const { return due_at_; }

  [[nodiscard]] const share::RuleMemory& memory() const { return memory_; }
  /// Returns true if the memory may be passed on.
  [[nodiscard]] bool is_decided() const { return undecided_ == 0; }
  /// Returns a bit for each side that is rolled back, or may turn out to be.
  [[nodiscard]] std::uint8_t rolled_back() const { return memory_.rolled_back | undecided_; }

 private:
  /// Adds the task's version to `into`. A running task also makes its share a rollback, if `at_zero` has that share.
  void count_task(const TaskRecord& task, std::uint8_t at_zero, share::RuleMemory& into) const;

  share::RuleMemory memory_;
  // This collects the versions seen until `due_at_`. It is dropped if another member sends a complete memory first.
  share::RuleMemory found_;
  std::uint8_t undecided_ = 0;  // A bit for each share of 0% that is a rollback if the census finds tasks of it.
  bool keeps_seen_ = false;     // The census adds no version, because successors are taking over.
  bool awaits_late_tasks_ = false;
  std::uint8_t newly_at_zero_ = 0;  // This keeps the bits of `undecided_` for the late tasks.
  Instant due_at_ = kNever;
};

}  // namespace shoal::sidecar
