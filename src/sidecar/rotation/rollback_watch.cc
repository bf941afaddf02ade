#include "sidecar/rotation/rollback_watch.h"

#include <utility>

#include "base/joined.h"
#include "sidecar/rotation/share_progress.h"

namespace shoal::sidecar {

announce::ReasonText few_tasks_text(std::uint64_t serving, std::uint64_t before) {
  return joined<announce::ReasonText>("only ", serving, serving == 1 ? " task serves" : " tasks serve", " in place of ",
                                      before, serving == 1 ? ", and it" : ", and they", " may be overloaded");
}

void RollbackWatch::on_decided(std::uint32_t backend, const BackendRule* rule, Reporter& report) {
  if (rule == nullptr || rule->rolled_back() == 0) return;
  Logged& logged = logged_[backend];
  if (logged.rule_number != rule->number) logged = {rule->number, 0, false};
  std::uint8_t serving_sides = 0;
  std::uint64_t rolled_back = 0;
  std::uint64_t others = 0;
  table_.each_of_backend(backend, [&](std::uint32_t row) {
    const TaskRecord* const task = task_of(table_[row], registry_);
    if (task == nullptr) return;
    const Decision& decision = table_[row].decision();
    const bool serves = decision.weight > 0 && decision.rank < Rank::kUnavailable && !decision.is_idle_backup;
    if (!rule->is_rolled_back(task->group.side)) {
      others += serves ? 1 : 0;
      return;
    }
    rolled_back += rule->is_last_rolled_back(task->group.side) && task->is_present() && !task->departs() ? 1 : 0;
    // Do not warn about a deferred change. While a rollback is being applied, a rolled-back server keeps its weight
    // until HAProxy has its replacements in rotation.
    if (serves && !decision.is_deferred) serving_sides |= share::side_bit(task->group.side);
  });

  const haproxy::BackendName& name = table_.backend_name(backend);
  const std::uint8_t changed = std::exchange(logged.serving_sides, serving_sides) ^ serving_sides;
  for (share::Side side = 0; side < share::kOthers; ++side) {
    if ((changed & share::side_bit(side)) == 0) continue;
    const bool serves = (serving_sides & share::side_bit(side)) != 0;
    log_side(serves ? EventKind::kRolledBackServes : EventKind::kRolledBackIdle, name, rule->rule, side, report);
  }
  const std::uint64_t before = rule->tasks_before_rollback(others, rolled_back);
  if (std::exchange(logged.has_too_few, before > 0) || before == 0) return;
  if (Event* const event = report.log(EventKind::kFewAfterRollback)) {
    event->pool = name;
    event->text = few_tasks_text(others, before);
  }
}

}  // namespace shoal::sidecar
