#include "sim/sidecar_backup_checker.h"

#include "sim/sidecar_standby.h"

namespace shoal::test {
namespace {

// When traffic is split between versions, a version with a 0% share may be the first to recover from an outage. The
// sidecar then waits 5 s for the versions that should get the traffic (test/sim/laws/README.md). This checker
// allows the same delay before a healthy backup must take over.
constexpr Duration kWaitForChosenTasks = 5s;

bool is_eligible_task(const TaskView& task) { return task.is_healthy && !task.role->may_be_rolled_back(); }

}  // namespace

void BackupChecker::check(World& world, const BackendView& backend) {
  check_order(world, backend);
  check_takeover(world, backend);
}

void BackupChecker::check_order(World& world, const BackendView& backend) {
  Conditions& conditions = conditions_[backend.key];
  conditions.is_in_place.resize(backend.tasks.size());
  bool has_active = false;
  const Start* first = nullptr;
  const TaskView* serving = nullptr;
  for (const TaskView& task : backend.tasks) {
    const bool is_later = serving == nullptr || backup_precedes(world, *serving->start, *task.start);
    if (task.is_backup() && task.serves_by_choice() && is_later) serving = &task;
  }
  for (std::size_t i = 0; i < backend.tasks.size(); ++i) {
    const TaskView& task = backend.tasks[i];
    // A healthy server may be kept in reserve at weight 0. When the serving servers fail, HAProxy skips it and may use
    // a lower-priority backup until the sidecar raises the weight. To tolerate that, start the sidecar's deadline for
    // such a server only when a lower-priority backup begins to get requests.
    const bool is_open = task.server != nullptr && task.server->serves();
    const bool is_passed_over =
        serving != nullptr && (!task.is_backup() || backup_precedes(world, *task.start, *serving->start));
    const bool is_due =
        is_eligible_task(task) && (is_open || is_passed_over || !may_lack_weight(world, *task.start, world.now()));
    if (!conditions.is_in_place[i].update(is_due, backend.rounds)) continue;
    if (!task.is_backup()) {
      has_active = true;
    } else if (first == nullptr || backup_precedes(world, *task.start, *first)) {
      first = task.start;
    }
  }
  if (serving == nullptr) return;
  if (has_active) {
    world.fail("a backup gets requests although an active task is healthy: " + backend.name_of(*serving));
  } else if (first != nullptr && !backend.pool->uses_all_backups && backup_precedes(world, *first, *serving->start)) {
    world.fail("a backup gets requests out of turn, before " + first->server + ": " + backend.name_of(*serving));
  }
}

void BackupChecker::check_takeover(World& world, const BackendView& backend) {
  const TaskView* idle_backup = nullptr;
  bool backup_serves = false;
  std::size_t active = 0;
  std::size_t unready = 0;
  for (const TaskView& task : backend.tasks) {
    if (task.is_backup()) {
      if (is_eligible_task(task) && !task.gets_requests) idle_backup = &task;
      backup_serves = backup_serves || task.serves_by_choice();
    } else if (task.gets_requests) {
      ++active;
      if (task.is_unready) ++unready;
    }
  }
  Conditions& conditions = conditions_[backend.key];
  const bool all_are_unready = idle_backup != nullptr && unready > 0 && unready == active;
  conditions.unready_since = all_are_unready ? earlier(conditions.unready_since, world.now()) : kNever;
  if (idle_backup == nullptr) {
    conditions.keeps_unready = conditions.leaves_backup_out = {};
    return;
  }
  const Duration wait = world.rules().of(backend.pool->name).rule.empty() ? Duration{} : kWaitForChosenTasks;
  if (conditions.keeps_unready.update(world.now() - wait >= conditions.unready_since, backend.rounds)) {
    world.fail("only unready tasks get requests although a backup is healthy: " + backend.name_of(*idle_backup));
  }
  if (conditions.leaves_backup_out.update(backup_serves && backend.pool->uses_all_backups, backend.rounds)) {
    world.fail("a healthy backup is left out despite `option allbackups`: " + backend.name_of(*idle_backup));
  }
}

}  // namespace shoal::test
