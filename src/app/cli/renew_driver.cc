#include "app/cli/renew_driver.h"

#include <algorithm>
#include <utility>

#include "admin/output_lines.h"
#include "app/cli/cluster_look.h"
#include "app/cli/control_exchange.h"
#include "app/cli/output.h"
#include "app/cli/renew_targets.h"
#include "base/safe_text.h"
#include "cli/renew/renew_rotation.h"
#include "config/text.h"
#include "config/values.h"
#include "reactor/process/subprocess.h"
#include "reactor/signals.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

using admin::RenewAction;
using admin::RenewState;
using RenewResult = cli::TaskRenewal::Result;

// The poll interval grows between these bounds, so short renewals finish quickly and long renewals cause little load.
constexpr Duration kRenewPollFirst = 50ms;
constexpr Duration kRenewPollMost = 300ms;
// Failed polls are retried for this long, which gives the member that relays our requests time to restart.
constexpr Duration kRenewSilenceMost = 15s;
// The queried member may take 4 s to collect the server lists of all sidecars, so this timeout must be longer.
constexpr Duration kRotationLookWait = 6s;
// A server that dropped out of rotation during the renewal gets this long to return, because HAProxy may require
// several successful health checks.
constexpr Duration kLostRotationWait = 1min;
/// The wait is short for a server that was already out of rotation before the renewal, since it may never return.
constexpr Duration kAbsentRotationWait = 5s;
// The timeout for journalctl is short, because its output only adds detail to an error message.
constexpr Duration kJournalWait = 3s;

/// Fetches the worker's last output with journalctl. A task under systemd lacks permission to read the journal, but the
/// operator who runs this command usually has it.
void add_lines_from_journal(admin::LastOutput& output) {
  reactor::SpawnOptions command;
  command.argv = cli::journal_command(output);
  if (command.argv.empty() || !output.lines.empty()) return;
  for (const char* flag : {"--output=cat", "--quiet", "--no-pager", "--all", "--reverse"})
    command.argv.emplace_back(flag);
  command.env = {"PATH=" + std::string(reactor::environment_variable("PATH").value_or("/usr/bin:/bin"))};
  command.without_stdin = true;
  pause_command(kRenewPollMost);  // journald may not have stored the last lines yet.
  const reactor::ProcessResult result = reactor::run_to_end(std::move(command), kJournalWait);
  if (!result.succeeded()) return;
  // Restore the chronological order. We passed --reverse because run_to_end() keeps only the start of a long output.
  std::string text;
  for (const std::string_view line : config::split(result.output, '\n')) text.insert(0, "\n").insert(0, line);
  output.lines = admin::last_output_lines(text);
}

class OneRenewal {
 public:
  OneRenewal(const RenewRun& run, cli::TaskRenewal& task) : run_(run), task_(task) {}

  /// Checks whether the task can replace its worker, and sets `task_.result` only if it cannot.
  void check() {
    const Result<admin::RenewReport> report = ask_about_renewal(task_, RenewAction::kCheck);
    if (!report.ok()) return end(RenewResult::kRefused, report.error().message);
    if (report.value().state == RenewState::kPossible) return;
    task_.report = report.value();
    take_refusal();
  }

  void say_skipped() { say("skipped; " + task_.report.reason); }

  void renew() {
    cli::ClusterSnapshot before;
    if (auto look = look_at_cluster_afresh(task_.socket, kRotationLookWait); look.ok())
      before = std::move(look.value());
    if (!follow_task()) return;
    switch (task_.report.state.value()) {
      case RenewState::kRenewed: return await_rotation(before);
      case RenewState::kReloaded: task_.result = RenewResult::kReloaded; return say("reloaded; " + task_.report.reason);
      case RenewState::kFailed:
        task_.result = RenewResult::kFailed;
        // Do not fetch the worker's output during a systemd reload, because we would print it back into the same
        // journal.
        if (!run_.is_reload) add_lines_from_journal(task_.report.output);
        cli::fit_fix_to_output(task_.report);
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

 private:
  /// Starts the renewal and polls the task. Returns true if its final report arrived, and false on a timeout or error.
  bool follow_task() {
    // The id must be nonzero and fit into 63 bits, because our JSON writer uses signed integers.
    const std::uint64_t id = (reactor::entropy_u64() >> 1U) | 1U;
    const RenewAction first = run_.is_reload ? RenewAction::kReload : RenewAction::kBegin;
    Instant heard_at = time_now();
    do {
      const auto report = ask_about_renewal(task_, has_begun_ ? RenewAction::kPoll : first, id);
      if (report.ok()) {
        task_.report = report.value();
        if (task_.report.state != RenewState::kRunning) return true;
        has_begun_ = true;
        heard_at = time_now();
        say(task_.report.reason);
      } else if (report.error().code == cli::kExitFailed || time_now() - heard_at >= kRenewSilenceMost) {
        end(RenewResult::kUnknown, "the result is not known: " + report.error().message);
        return false;
      }
    } while (pause_before(deadline_));
    end(RenewResult::kUnknown,
        "timed out after " + config::duration_text(run_.timeout) +
            " (--timeout); the renewal is not cancelled, and the task's log will show its result");
    return false;
  }

  void await_rotation(const cli::ClusterSnapshot& before) {
    using Kind = cli::RenewedRotation::Kind;
    const Instant since = time_now();
    cli::RenewedRotation rotation;
    bool has_looked = false;
    pause_ = kRenewPollFirst;
    while (true) {
      const auto look = look_at_cluster_afresh(task_.socket, kRotationLookWait);
      has_looked = look.ok();
      rotation = has_looked ? cli::judge_renewed(task_.name, task_.report.ports, before, look.value())
                            : cli::RenewedRotation{Kind::kLost, "HAProxy was not checked: " + look.error().message};
      if (rotation.kind == Kind::kSettled) break;
      say("waiting for HAProxy to use the new worker");
      const Duration patience = rotation.kind == Kind::kLost ? kLostRotationWait : kAbsentRotationWait;
      if (!pause_before(std::min(deadline_, since + patience))) break;
    }
    if (rotation.kind == Kind::kLost) {
      return end(has_looked ? RenewResult::kFailed : RenewResult::kUnknown,
                 "the new worker has replaced the old one, but " + rotation.note);
    }
    end(RenewResult::kRenewed, rotation.note);
    say(rotation.note.empty() ? "renewed" : "renewed; " + rotation.note);
  }

  void take_refusal() {
    const bool is_skipped = task_.report.state == RenewState::kStopping && !run_.are_named;
    task_.result = is_skipped ? RenewResult::kSkipped : RenewResult::kRefused;
    if (is_skipped) say_skipped();
  }

  void end(RenewResult result, std::string reason) {
    task_.result = result;
    task_.report.reason = std::move(reason);
  }

  /// Sleeps until the next poll. Returns false without sleeping if the deadline has passed.
  bool pause_before(Instant deadline) {
    if (time_now() >= deadline) return false;
    pause_command(pause_);
    pause_ = std::min(pause_ * 3 / 2, kRenewPollMost);
    return true;
  }

  void say(const std::string& step) {
    if (run_.format.json || std::exchange(last_step_, step) == step) return;
    static_cast<void>(print(plain_text(task_.name + ": " + step) + "\n"));
  }

  const RenewRun& run_;
  cli::TaskRenewal& task_;
  const Instant deadline_ = time_now() + run_.timeout;
  Duration pause_ = kRenewPollFirst;
  std::string last_step_;
  bool has_begun_ = false;
};

}  // namespace

cli::Outcome run_renew(const RenewRun& run, std::vector<cli::TaskRenewal> tasks) {
  reactor::ignore_sigpipe();  // A closed stdout pipe must not kill the command with only some tasks renewed.
  bool should_continue = true;
  for (cli::TaskRenewal& task : tasks) {
    if (task.result == RenewResult::kSkipped) {
      OneRenewal(run, task).say_skipped();
    } else if (task.socket.empty()) {
      // We have no way to reach this task, which is normal for a task on another host when gossip is off. Unlike other
      // refusals, this one therefore does not keep the remaining tasks from being renewed.
      task.result = RenewResult::kRefused;
      task.report.reason = "it is known only from etcd; run `shoal renew` on its host or in its container";
    } else if (!run.is_reload) {
      OneRenewal(run, task).check();
      should_continue = should_continue && task.result != RenewResult::kRefused;
    }
  }
  for (cli::TaskRenewal& task : tasks) {
    if (!should_continue || task.result != RenewResult::kUntouched) continue;
    OneRenewal(run, task).renew();
    should_continue = task.went_well();
  }
  return cli::tell_renewals(tasks, run.format);
}

}  // namespace shoal::app
