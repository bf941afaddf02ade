#include "cli/renew/renew_run.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "cli/renew/renew_order.h"
#include "cli/renew/renew_rotation.h"
#include "cli/renew/renew_watch.h"
#include "cli/tasks/task_choice.h"
#include "config/values.h"

namespace shoal::cli {
namespace {

using admin::RenewAction;
using admin::RenewState;
using RenewResult = TaskRenewal::Result;

constexpr Duration kRenewWaitLeast = 10min;
constexpr Duration kRenewPollFirst = 50ms;
constexpr Duration kRenewPollMost = 300ms;
// Failed polls are retried for this long, which gives the member that relays our requests time to restart.
constexpr Duration kRenewSilenceMost = 15s;
// A server that dropped out of rotation during the renewal gets this long to return, because HAProxy may require
// several successful health checks.
constexpr Duration kLostRotationWait = 1min;
/// The wait is short for a server that was already out of rotation before the renewal, since it may never return.
constexpr Duration kAbsentRotationWait = 5s;
// A replaced worker usually finishes its requests, and so frees its slot, within this time.
constexpr Duration kSpareSlotWait = 2min;
// The command counts requests for this long to find the busy tasks. A shorter time would miss some on a quiet site.
constexpr Duration kBusyTasksLook = 1s;
// After a failure, the untested workers are watched for this long, because the clients of the rejected worker may move
// to them.
constexpr Duration kUntestedWatch = 8s;

class OneRenewal {
 public:
  OneRenewal(RenewClient& client, const RenewRun& run, RenewWatch& watch, TaskRenewal& task)
      : client_(client), run_(run), watch_(watch), task_(task) {}

  /// Checks whether the task can replace its worker, and sets `task_.result` only if it cannot.
  void check() {
    const Result<admin::RenewReport> report = client_.ask(task_.name, RenewAction::kCheck, 0);
    if (!report.ok()) return end(RenewResult::kRefused, report.error().message, report.error().code);
    if (report.value().state == RenewState::kPossible) {
      if (report.value().lacks_hold) warn_if_last_server();
      return;
    }
    task_.report = report.value();
    take_refusal();
  }

  void say_skipped() { say("skipped; " + task_.report.reason); }

  /// Before it changes anything, this warns of each maintenance that concerns one of the tasks in `announced`.
  void renew(std::span<const TaskRenewal> announced) {
    if (const std::string unreached = client_.await_all_sidecars(); !unreached.empty()) {
      return end(RenewResult::kRefused, "a renewal needs all sidecars (" + unreached + ")");
    }
    ClusterSnapshot before;
    if (auto cluster = client_.fresh_cluster(); cluster.ok()) {
      before = std::move(cluster.value());
      watch_.take(before);
    }
    if (const std::string why = why_no_totals(before); !why.empty() && announced.size() > 1)
      client_.print_warning("the requests of renewed tasks cannot be watched (" + why + ")");
    if (!await_spare_slot(before)) return;
    if (std::string why = why_token_is_short(announced); !why.empty())
      return end(RenewResult::kRefused, std::move(why));
    warn_of_maintenance(before, announced);
    if (watch_.casualty() || !follow_task()) return;
    tell_directory();
    switch (task_.report.state.value()) {
      case RenewState::kRenewed: return await_rotation(before);
      case RenewState::kReloaded: return succeed(RenewResult::kReloaded, task_.report.reason);
      case RenewState::kFailed:
        task_.result = RenewResult::kFailed;
        if (task_.report.old_worker_serves) watch_.set_watched(task_, false);
        if (task_.report.doubt) task_.exit_code = kExitTemporary;
        if (task_.report.is_undone && !explain_undoing()) return;
        // Do not fetch the worker's output during a systemd reload, because we would print it back into the same
        // journal.
        if (!run_.is_reload) client_.add_lines_from_journal(task_.report.output);
        fit_fix_to_output(task_.report);
        return;
      case RenewState::kStopping:
        if (!has_begun_) return take_refusal();
        return end(RenewResult::kFailed, "the task has exited during the renewal; its log says why");
      case RenewState::kRefused: return take_refusal();
      case RenewState::kPossible:
      case RenewState::kRunning:
      case RenewState::kForgotten:
      case RenewState::kUnknown:
        return end(RenewResult::kUnknown, "the task has forgotten the renewal; its log shows whether it restarted");
    }
  }

  /// Waits until the new worker gets its full share of the requests. Renewing another task before that would leave
  /// too few warm workers.
  void await_warm_up() {
    // A worker that is out of rotation does not warm up.
    if (task_.result != RenewResult::kRenewed || !is_in_rotation_) return;
    const Duration left = std::chrono::milliseconds(task_.report.warm_up_ms.value_or(0));
    const Instant warm_at = renewed_at_ + left;
    // A HAProxy may have begun the warm-up later than the task.
    watch_until(std::max(left, time_left()), "waiting for its warm-up (task.warm_up)",
                [&] { return client_.now() >= warm_at && !watch_.is_any_warming_up(); });
  }

 private:
  /// The token must last for this task's probation, and at the first task for those of all the others.
  [[nodiscard]] std::string why_token_is_short(std::span<const TaskRenewal> tasks) const {
    const auto is_untouched = [](const TaskRenewal& task) { return task.result == RenewResult::kUntouched; };
    const int count = std::max(static_cast<int>(std::count_if(tasks.begin(), tasks.end(), is_untouched)), 1);
    return client_.token_time().why_too_short(count * run_.probation + RequestWatch::kVerdictWait);
  }

  /// This is no refusal, because such a task has no better way to get its new program.
  void warn_if_last_server() {
    const Result<ClusterSnapshot> cluster = client_.cluster();
    if (!cluster.ok()) return;
    for (const auto& [backend, tasks] : emptied_backends(cluster.value().servers(), {task_.name})) {
      client_.print_warning(
          task_.name + " stops its worker first, and no other task serves " + backend +
          "; requests will fail meanwhile, because HAProxy lacks the hold (`shoal doctor` shows how to add it)");
    }
  }

  /// This is no refusal, because a maintenance is a usual time for a change that the old version could not survive.
  void warn_of_maintenance(const ClusterSnapshot& cluster, std::span<const TaskRenewal> tasks) {
    const TaskTable table(cluster);
    std::set<std::string> backends;
    for (const TaskRenewal& task : tasks) {
      for (const ServerAtSidecar& each : table.row(task.name).servers) {
        if (task.result != RenewResult::kUntouched || !each.server->is_backend_in_maintenance) continue;
        if (!backends.insert(each.server->pool).second) continue;
        client_.print_warning("the backend " + each.server->pool +
                              " is in maintenance, which leaves the renewal untested: a new worker "
                              "that gets no requests passes its probation");
      }
    }
  }

  /// Returns false, and refuses the renewal, if the new worker needs a slot in HAProxy and none becomes free.
  bool await_spare_slot(ClusterSnapshot& cluster) {
    std::string lack;
    static_cast<void>(client_.poll({std::min(time_left(), kSpareSlotWait), kRenewPollMost, kRenewPollMost}, [&] {
      if (!lack.empty()) {
        auto fresh = client_.fresh_cluster();
        if (!fresh.ok()) return false;
        cluster = std::move(fresh.value());
        watch_.take(cluster);
      }
      const TaskTable table(cluster);
      const ServerAtSidecar* const full = server_without_spare_slot(table.row(task_.name));
      lack.clear();
      if (full == nullptr || watch_.casualty()) return true;
      lack = "all slots of the backend " + full->server->pool + " are taken at " + full->sidecar->name;
      if (!is_slot_coming_free(*full)) return true;
      say("waiting for a free slot in HAProxy");
      return false;
    }));
    if (lack.empty()) return true;
    Result<admin::RenewReport> report = client_.ask(task_.name, RenewAction::kCheck, 0);
    if (!report.ok() || !report->needs_new_port || (run_.is_reload && report->forwards_reload)) return true;
    end(RenewResult::kRefused, lack + ", and the new worker's port needs one");
    task_.report.fix = "enlarge the backend's server-template, and reload HAProxy";
    return false;
  }

  /// Watches the changed tasks until `is_over` returns true, one of them goes wrong, or `limit` has passed.
  void watch_until(Duration limit, const std::string& step, const std::function<bool()>& is_over) {
    static_cast<void>(client_.poll({limit, kRenewPollMost, kRenewPollMost}, [&] {
      watch_.look(client_);
      if (watch_.casualty() || is_over()) return true;
      say(step);
      return false;
    }));
  }

  /// Says why the renewal was undone. Returns true if this task's own worker was at fault.
  bool explain_undoing() {
    const std::optional<Casualty>& casualty = watch_.casualty();
    if (casualty && casualty->task == task_.name) {
      task_.report.reason = "the new worker failed its probation: it " + casualty->what;
      return true;
    }
    if (casualty) task_.report.reason = "its renewal was undone, because " + casualty->task + " " + casualty->what;
    task_.report.output = {};
    return false;
  }

  /// Starts the renewal and polls the task. Returns true if its final report arrived, and false on a timeout or error.
  bool follow_task() {
    const std::uint64_t id = client_.new_request(task_.name);
    const auto ask = [&]() -> Result<bool> {
      const auto report = has_begun_ ? poll_task(id) : client_.begin(task_.name, id);
      if (!report.ok()) return report.error();
      task_.report = report.value();
      if (task_.report.state != RenewState::kRunning) return true;
      has_begun_ = true;
      if (run_.timeout == Duration{})
        limit_ = std::max<Duration>(limit_, std::chrono::milliseconds(task_.report.limit_ms.value_or(0)));
      say(task_.report.reason);
      // The task judges its own traffic too, but may be unable to ask the sidecars. Outside the probation, a planned
      // drain would look like a failure.
      watch_.set_watched(task_, task_.report.probation_ms.has_value());
      watch_.look(client_);
      return false;
    };
    Result<bool> has_ended = false;
    do {  // The task's reports may raise the limit.
      has_ended = client_.poll({time_left(), kRenewPollFirst, kRenewPollMost, kRenewSilenceMost}, ask);
    } while (has_ended.ok() && !has_ended.value() && time_left() > Duration{});
    if (!has_ended.ok()) {
      end(RenewResult::kUnknown, "the result is not known: " + has_ended.error().message, has_ended.error().code);
    } else if (!has_ended.value()) {
      end(RenewResult::kUnknown,
          "timed out after " + config::duration_text(limit_) +
              " (--timeout); the renewal is not cancelled, and the task's log will show its result");
    }
    return has_ended.ok() && has_ended.value();
  }

  void tell_directory() {
    admin::RenewReport& report = task_.report;
    if (!report.directory) return;
    const std::string& unit = run_.unit_directory;
    // systemd sets no $PWD, so the task cannot know that it was started through a link.
    if (report.inherits_directory && !report.warning && !unit.empty() && unit != *report.directory &&
        !report.directory->starts_with(unit + "/")) {
      report.warning = admin::stale_directory_warning("the unit's WorkingDirectory", unit);
    }
    if (report.state == RenewState::kRenewed) say("the new worker runs in " + *report.directory);
    if (report.warning) client_.print_warning(task_.name + ": " + *report.warning);
  }

  /// After a casualty, this also asks the task to go back to its old worker.
  Result<admin::RenewReport> poll_task(std::uint64_t id) {
    return client_.ask(task_.name, watch_.casualty() ? RenewAction::kUndo : RenewAction::kPoll, id);
  }

  void await_rotation(const ClusterSnapshot& before) {
    using Kind = RenewedRotation::Kind;
    const Instant since = client_.now();
    renewed_at_ = since;
    watch_.set_watched(task_, true);
    RenewedRotation rotation;
    bool is_checked = false;
    static_cast<void>(client_.poll({std::min(time_left(), kLostRotationWait), kRenewPollFirst, kRenewPollMost}, [&] {
      const auto cluster = client_.fresh_cluster();
      is_checked = cluster.ok();
      if (!is_checked) client_.reconnect();
      rotation = is_checked ? judge_renewed(task_.name, task_.report.ports, before, cluster.value())
                            : RenewedRotation{Kind::kLost, "HAProxy was not checked: " + cluster.error().message};
      if (is_checked) watch_.take(cluster.value());
      if (rotation.kind == Kind::kSettled || is_casualty()) return true;
      say("waiting for HAProxy to use the new worker");
      return rotation.kind == Kind::kAbsent && client_.now() - since >= kAbsentRotationWait;
    }));
    if (rotation.kind == Kind::kLost && !is_casualty()) {
      return end(is_checked ? RenewResult::kFailed : RenewResult::kUnknown,
                 "the new worker has replaced the old one, but " + rotation.note);
    }
    is_in_rotation_ = rotation.note.empty();
    if (task_.report.is_untested)
      rotation.note.append(is_in_rotation_ ? "" : "; ").append("no request has tested the new worker");
    succeed(RenewResult::kRenewed, rotation.note);
  }

  /// Ends a renewal or reload in which the worker did well.
  void succeed(RenewResult result, std::string note) {
    admin::RenewReport& report = task_.report;
    if (report.route_fault) {
      return end(RenewResult::kUnknown, "the reload is done, but its routes are not confirmed: " + *report.route_fault);
    }
    if (report.doubt) {
      return end(RenewResult::kUnknown, "the new worker serves, but " + *report.doubt, kExitTemporary);
    }
    const auto add = [&note](const std::string& more) { note.append(note.empty() ? "" : "; ").append(more); };
    if (report.remark) add(*report.remark);
    if (!report.applied.value_or("").empty()) add("changes in force: " + *report.applied);
    if (report.unapplied) add(*report.unapplied);
    end(result, note);
    if (is_casualty()) return;
    say((result == RenewResult::kRenewed ? "renewed" : "reloaded") + (note.empty() ? note : "; " + note));
  }

  [[nodiscard]] bool is_casualty() const { return watch_.casualty() && watch_.casualty()->task == task_.name; }

  void take_refusal() {
    const bool is_skipped = task_.report.state == RenewState::kStopping && !run_.are_named;
    task_.result = is_skipped ? RenewResult::kSkipped : RenewResult::kRefused;
    if (is_skipped) say_skipped();
  }

  void end(RenewResult result, std::string reason, int exit_code = kExitFailed) {
    task_.exit_code = exit_code;
    task_.result = result;
    task_.report.reason = std::move(reason);
  }

  [[nodiscard]] Duration time_left() const { return began_at_ + limit_ - client_.now(); }

  void say(const std::string& step) {
    if (std::exchange(last_step_, step) != step) client_.say(task_.name + ": " + step);
  }

  RenewClient& client_;
  const RenewRun& run_;
  RenewWatch& watch_;
  TaskRenewal& task_;
  const Instant began_at_ = client_.now();
  Duration limit_ = run_.timeout > Duration{} ? run_.timeout : kRenewWaitLeast;
  std::string last_step_;
  Instant renewed_at_{};
  bool has_begun_ = false;
  bool is_in_rotation_ = false;
};

/// Returns the tasks that are to be renewed, beginning with those that get requests.
std::vector<TaskRenewal*> in_order_of_renewal(RenewClient& client, std::vector<TaskRenewal>& tasks) {
  std::vector<TaskRenewal*> given;
  for (TaskRenewal& task : tasks) {
    if (task.result == RenewResult::kUntouched) given.push_back(&task);
  }
  if (given.size() < 2) return given;
  const auto member = client.at(client.socket().empty() ? given[0]->socket : client.socket());
  const Result<ClusterSnapshot> earlier = member->fresh_cluster();
  if (!earlier.ok()) return given;
  client.pause(kBusyTasksLook);
  const Result<ClusterSnapshot> later = member->fresh_cluster();
  return order_renewals(given, TaskTable(earlier.value()), TaskTable((later.ok() ? later : earlier).value()));
}

void fail_after_renewal(TaskRenewal& task, const std::string& what) {
  task.result = RenewResult::kFailed;
  task.has_failed_since = true;
  task.report = {RenewState::kFailed, "after its renewal, it " + what};
}

/// Turns the result of a task that went wrong after its renewal into a failure.
void blame_renewed_task(const Casualty& casualty, std::vector<TaskRenewal>& tasks) {
  for (TaskRenewal& task : tasks) {
    if (task.name == casualty.task && task.result == RenewResult::kRenewed) fail_after_renewal(task, casualty.what);
  }
}

void excuse_failures(std::vector<TaskRenewal>& tasks) {
  for (TaskRenewal& task : tasks) {
    if (task.result != RenewResult::kFailed) continue;
    excuse_by_outage(task.report);
    task.exit_code = kExitTemporary;
    // A task that was renewed keeps its new worker.
    if (std::exchange(task.has_failed_since, false)) task.result = RenewResult::kUnknown;
  }
}

/// Does what `shoal maint` does, and adds the outcome to the task's report.
void put_into_maintenance(RenewClient& client, TaskRenewal& task) {
  if (!task.has_failed_since) fail_after_renewal(task, "fails most of its requests");
  const Result<void> done = client.put_into_maintenance(task.name);
  if (done.ok()) {
    task.report.reason += "; this command has put it into maintenance, so that its clients move to other tasks";
    task.report.fix = "once it has a working program, put it back with `shoal ready " + task.name + "`";
  } else {
    task.report.reason += "; this command could not put it into maintenance: " + done.error().message;
    task.report.fix = "move its clients to other tasks with `shoal maint " + task.name + "`";
  }
}

/// After a failed renewal, takes those of the `untested` tasks out of rotation that fail most of their requests. Their
/// old workers are gone. A sidecar cannot be relied on to eject them: if sticky clients leave the healthy tasks idle,
/// it has nothing to compare them with.
void take_out_failing(RenewClient& client, const RenewWatch& watch, std::vector<TaskRenewal*> untested,
                      const std::vector<TaskRenewal>& tasks) {
  const auto has_failed = [](const TaskRenewal& task) { return task.result == RenewResult::kFailed; };
  if (untested.empty() || std::none_of(tasks.begin(), tasks.end(), has_failed)) return;
  std::set<std::string> unfit;
  for (const TaskRenewal* task : untested) unfit.insert(task->name);
  for (const TaskRenewal& task : tasks) {
    if (has_failed(task) && !task.report.old_worker_serves) unfit.insert(task.name);
  }
  const auto member = client.at(client.socket().empty() ? untested[0]->socket : client.socket());
  const std::optional<Casualty>& casualty = watch.casualty();
  static_cast<void>(client.poll({kUntestedWatch, kRenewPollMost, kRenewPollMost}, [&] {
    const Result<ClusterSnapshot> cluster = member->fresh_cluster();
    if (!cluster.ok()) return false;
    const TaskTable table(cluster.value());
    std::erase_if(untested, [&](TaskRenewal* task) {
      const bool is_casualty = casualty && casualty->task == task->name;
      if (is_casualty && !watch.has_failed_requests()) return true;
      if (!is_casualty && !fails_most_requests(table.row(task->name))) return false;
      if (!can_others_take_over(table, task->name, unfit)) return false;
      put_into_maintenance(*client.at(task->socket), *task);
      return true;
    });
    return untested.empty();
  }));
}

}  // namespace

void renew_in_turn(RenewClient& client, const RenewRun& run, std::vector<TaskRenewal>& tasks) {
  // Tasks that the client's member relays to are reached through another member if that one is lost.
  const std::string relay = client.socket();
  std::unique_ptr<RenewClient> direct;
  const auto client_of = [&](const TaskRenewal& task) -> RenewClient& {
    if (task.socket == relay) return client;
    direct = client.at(task.socket);
    return *direct;
  };
  RenewWatch watch(client);
  bool should_continue = true;
  for (TaskRenewal& task : tasks) {
    if (task.result == RenewResult::kSkipped) {
      OneRenewal(client_of(task), run, watch, task).say_skipped();
    } else if (task.socket.empty()) {
      // We have no way to reach this task, which is normal for a task on another host when gossip is off. Unlike other
      // refusals, this one therefore does not keep the remaining tasks from being renewed.
      task.result = RenewResult::kRefused;
      task.report.reason = "it is known only from etcd; run `shoal renew` on its host or in its container";
    } else if (!run.is_reload) {
      OneRenewal(client_of(task), run, watch, task).check();
      should_continue = should_continue && task.result != RenewResult::kRefused;
    }
  }
  const auto is_untouched = [](const TaskRenewal& task) { return task.result == RenewResult::kUntouched; };
  std::span<const TaskRenewal> unannounced = tasks;
  if (!should_continue) return;
  std::vector<TaskRenewal*> untested;
  const TaskRenewal* last = nullptr;
  for (TaskRenewal* const task : in_order_of_renewal(client, tasks)) {
    last = task;
    OneRenewal renewal(client_of(*task), run, watch, *task);
    renewal.renew(std::exchange(unannounced, {}));
    if (task->result == RenewResult::kRenewed && task->report.is_untested) untested.push_back(task);
    if (std::any_of(tasks.begin(), tasks.end(), is_untouched)) renewal.await_warm_up();
    if (!task->went_well() || watch.casualty()) break;
  }
  if (last == nullptr) return;
  const std::optional<Casualty>& casualty = watch.casualty();
  if (casualty) blame_renewed_task(*casualty, tasks);
  // A task that has gone back by its own verdict has looked for an outage already.
  const bool is_checked =
      last->report.old_worker_serves && !last->report.is_undone && (!casualty || casualty->task == last->name);
  if (is_checked && last->report.doubt) return;
  if (!is_checked && watch.finds_outage(client_of(*last))) return excuse_failures(tasks);
  take_out_failing(client, watch, std::move(untested), tasks);
}

}  // namespace shoal::cli
