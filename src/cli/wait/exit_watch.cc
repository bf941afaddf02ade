#include "cli/wait/exit_watch.h"

#include <algorithm>

#include "base/safe_text.h"

namespace shoal::cli {

ExitWatch::ExitWatch(const std::vector<std::string>& names) {
  tasks_.reserve(names.size());
  for (const std::string& name : names) tasks_.push_back({name});
}

void ExitWatch::on_process(const std::string& name, bool runs) {
  for (Task& task : tasks_) {
    if (task.name == name) task.process = runs ? Process::kRuns : Process::kExited;
  }
}

WaitVerdict ExitWatch::judge(Instant now, const ClusterSnapshot& snapshot) {
  WaitGoal goal;
  goal.kind = WaitGoal::Kind::kEnded;
  std::vector<std::string> exiting;
  for (Task& task : tasks_) {
    const auto member = std::find_if(snapshot.members.begin(), snapshot.members.end(),
                                     [&task](const admin::Member& each) { return each.name == task.name; });
    if (member != snapshot.members.end()) {
      const bool is_alive = member->status == admin::MemberState::kAlive;
      const bool is_failed = member->status == admin::MemberState::kFailed;
      task.is_restarted = task.is_restarted || (is_alive && task.has_begun_leave);
      task.has_begun_leave = task.has_begun_leave || (!is_alive && !is_failed);
      if (is_failed || member->status == admin::MemberState::kLeft) {
        task.exits_at = earlier(task.exits_at, now + kExitAfterLeave);
      }
    }
    if (task.is_restarted || task.process == Process::kExited) continue;
    goal.names.push_back(task.name);
    if (task.process == Process::kRuns || (task.exits_at != kNever && now < task.exits_at)) {
      exiting.push_back(plain_text(task.name) + ": it is still running");
    }
  }
  if (goal.names.empty()) return {true, 0, "0 tasks still active", {}, {}};
  WaitVerdict verdict = judge_wait(goal, snapshot);
  if (!verdict.holds || exiting.empty()) return verdict;
  return {false, 0, "the tasks have left, but not all have exited", std::move(exiting), {}};
}

}  // namespace shoal::cli
