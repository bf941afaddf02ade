#include "cli/deploy/start_watch.h"

#include <algorithm>
#include <charconv>

namespace shoal::cli {
namespace {

// A task that failed in an earlier deployment may be restarted within this time. The value is twice the minute that
// Docker waits at most before it restarts a container.
constexpr std::int64_t kLeftoverReturnsWithinMs = 120'000;

/// Parses the Unix time in a failure tag such as "exited with status 3 @1700000000000". Returns 0 if there is none.
std::int64_t failed_at_ms(std::string_view failure) {
  std::int64_t at = 0;
  failure.remove_prefix(failure.rfind('@') + 1);
  std::from_chars(failure.data(), failure.data() + failure.size(), at);
  return at;
}

}  // namespace

StartWatch::StartWatch(const DeployOptions& options, std::uint32_t count, const DeployTasks& before,
                       std::int64_t unix_ms)
    : options_(options), count_(count), began_ms_(unix_ms), before_(before), last_(before) {
  for (const DeployTask& task : before) {
    if (!task.has_new_tag || !task.is_in_backend) continue;
    const bool has_just_failed = failed_at_ms(task.failure) > unix_ms - kLeftoverReturnsWithinMs;
    // A task that already runs the new version also counts as a leftover of an earlier deployment. The user's start
    // command may replace that task, and its exit alone must not fail this deployment.
    expects_leftovers_ = expects_leftovers_ || has_just_failed || task.runs;
    // Without a start command from the user, no other tasks will appear, so a worker that is already failing must
    // count. check() reports only failures that are not in `last_`, so we clear `last_`.
    if (task.runs && !task.failure.empty() && options.command.empty()) last_.clear();
  }
}

std::string StartWatch::check(Instant now, const DeploySnapshot& snapshot, const DeployTasks& tasks,
                              bool command_runs) {
  note_failures(tasks);
  last_ = tasks;
  if (!failure_.empty() && !(expects_leftovers_ && is_outlived(now, tasks, command_runs))) return failure_;
  mistake_ = find_mistake(snapshot, tasks);
  if (mistake_.empty() && !command_runs && is_overdue(snapshot, tasks)) {
    mistake_ = "the command has ended, but no task with " + share::tag_text(options_.tag) +
               " has joined; look for an error in its log, or give --timeout to wait longer";
  }
  mistake_since_ = mistake_.empty() ? kNever : earlier(mistake_since_, now);
  return !mistake_.empty() && now - mistake_since_ >= kMistakeTime ? mistake_ : "";
}

bool StartWatch::is_newcomer(const DeployTask& task) const {
  const DeployTask* const known = find_task(before_, task.name);
  return known == nullptr || !known->runs;
}

/// Returns true if a new task should have joined by now, but none has. This catches tasks that exit on invalid settings
/// before they join. An orchestrator may take minutes to start a task, so we apply this only to a cluster on the
/// loopback address, where there is no orchestrator.
bool StartWatch::is_overdue(const DeploySnapshot& snapshot, const DeployTasks& tasks) const {
  const auto is_local = [](const admin::Member& member) {
    return member.port != 0 && (member.addr.starts_with("127.") || member.addr == "::1");
  };
  return !options_.command.empty() && options_.timeout == Duration{} &&
         count_where(tasks, [](const DeployTask& task) { return task.is_new(); }) == 0 &&
         std::any_of(snapshot.cluster.members.begin(), snapshot.cluster.members.end(), is_local);
}

bool StartWatch::has_failed_anew(const DeployTask& task) const {
  const DeployTask* const last = find_task(last_, task.name);
  if (task.failure.empty() || (last != nullptr && last->failure == task.failure)) return false;
  // A failure that we see for the first time normally counts as new, whatever its timestamp, because the task's clock
  // may be wrong. The exception is a stopped task that we have not seen before. It may have left before the deployment
  // began, and `shoal deploy --join` can learn of that late. Only the timestamp can tell.
  return task.runs || last != nullptr || failed_at_ms(task.failure) >= began_ms_;
}

void StartWatch::note_failures(const DeployTasks& tasks) {
  // First find the tasks that failed without reporting a reason. This happens if a task is killed,
  // or is known only through etcd.
  for (const DeployTask& last : last_) {
    if (!last.is_new() || !last.failure.empty()) continue;
    const DeployTask* const task = find_task(tasks, last.name);
    if (task == nullptr || !task->runs) {
      note_failure(last.name, "has disappeared from the cluster");
    } else if (task->crashes != last.crashes && !task->crashes.empty()) {
      note_failure(last.name, "has failed: its worker has crashed");
    }
  }
  for (const DeployTask& task : tasks) {
    if (!task.has_new_tag || !task.is_in_backend || !has_failed_anew(task)) continue;
    note_failure(task.name, "has failed: its worker " + task.failure.substr(0, task.failure.rfind(" @")));
  }
}

void StartWatch::note_failure(const std::string& name, const std::string& what) {
  failure_ = "the new task " + name + " " + what;
  if (survivors_) std::erase(*survivors_, name);
}

bool StartWatch::is_outlived(Instant now, const DeployTasks& tasks, bool command_runs) {
  if (!survivors_) {
    // A task has failed, but it may be left over from an earlier deployment, so we decide by counting the new tasks
    // that survive. We postpone that count while the user's start command runs, because its tasks may not exist yet.
    //
    // Stop postponing once a newly joined task has restarted its crashed worker, because that task must come from the
    // command. A leftover task joins anew only after exiting, and a task that restarts its worker does not exit.
    bool may_start_more = command_runs;
    for (const DeployTask& task : tasks) {
      if (task.is_new() && !task.crashes.empty() && is_newcomer(task)) may_start_more = false;
    }
    judge_at_ = may_start_more ? kNever : earlier(judge_at_, now + kJoinTime);
    if (now < judge_at_) return true;
    survivors_ = names_where(tasks, [](const DeployTask& task) { return task.is_viable(); });
  }
  return survivors_->size() >= count_;
}

std::string StartWatch::find_mistake(const DeploySnapshot& snapshot, const DeployTasks& tasks) const {
  if (count_where(tasks, [](const DeployTask& task) { return task.is_viable(); }) > 0) return {};
  const auto is_old = [](const DeployTask& task) { return task.is_old(); };
  // A newly joined task without the new version's tag is either a new task that the user tagged wrongly, or an old task
  // that has restarted. Only the first case raises the number of tasks that look old.
  const bool has_more_old = count_where(tasks, is_old) > count_where(before_, is_old);
  const std::string tag = share::tag_text(options_.tag);
  for (const DeployTask& task : tasks) {
    if (!options_.command.empty() && !is_newcomer(task)) continue;
    std::string text = "the task " + task.name;
    if (task.is_new() && !task.refusal.empty()) return text.append(" is refused: ").append(task.refusal);
    if (options_.command.empty() || !task.runs || task.backends.empty()) continue;
    if (task.is_old() && has_more_old) {
      text.append(task.version.empty() ? " has started without the tag " : " has started with ");
      text.append(options_.tag.tag.view()).append(task.version.empty() ? "" : "=").append(task.version);
      return text.append("; give the new tasks --tag ").append(tag);
    }
    bool is_expected = task.is_in_backend || !task.has_new_tag;
    for (const std::string& backend : task.backends) {
      is_expected = is_expected || snapshot.backends_with_version.contains(backend);
    }
    if (is_expected) continue;
    text.append(" has started in the backend ").append(*task.backends.begin());
    return text.append("; deploy that backend, or give the new tasks --backend ").append(options_.backend);
  }
  return {};
}

}  // namespace shoal::cli
