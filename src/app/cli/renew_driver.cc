#include "app/cli/renew_driver.h"

#include <algorithm>
#include <utility>

#include "admin/output_lines.h"
#include "app/cli/client/share_client.h"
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

constexpr Duration kRenewPollFirst = 50ms;
constexpr Duration kRenewPollMost = 300ms;
// Failed polls are retried for this long, which gives the member that relays our requests time to restart.
constexpr Duration kRenewSilenceMost = 15s;
// A server that dropped out of rotation during the renewal gets this long to return, because HAProxy may require
// several successful health checks.
constexpr Duration kLostRotationWait = 1min;
/// The wait is short for a server that was already out of rotation before the renewal, since it may never return.
constexpr Duration kAbsentRotationWait = 5s;
// The timeout for journalctl is short, because its output only adds detail to an error message.
constexpr Duration kJournalWait = 3s;

/// Fetches the worker's last output with journalctl. A task under systemd lacks permission to read the journal, but the
/// operator who runs this command usually has it.
void add_lines_from_journal(Host& host, admin::LastOutput& output) {
  reactor::SpawnOptions command;
  command.argv = cli::journal_command(output);
  if (command.argv.empty() || !output.lines.empty()) return;
  for (const char* flag : {"--output=cat", "--quiet", "--no-pager", "--all", "--reverse"})
    command.argv.emplace_back(flag);
  command.env = {"PATH=" + std::string(reactor::environment_variable("PATH").value_or("/usr/bin:/bin"))};
  command.without_stdin = true;
  host.pause(kRenewPollMost);  // journald may not have stored the last lines yet.
  const reactor::ProcessResult result = reactor::run_to_end(std::move(command), kJournalWait);
  if (!result.succeeded()) return;
  // Restore the chronological order. We passed --reverse because run_to_end() keeps only the start of a long output.
  std::string text;
  for (const std::string_view line : config::split(result.output, '\n')) text.insert(0, "\n").insert(0, line);
  output.lines = admin::last_output_lines(text);
}

class OneRenewal {
 public:
  OneRenewal(Client& client, const RenewRun& run, cli::TaskRenewal& task) : client_(client), run_(run), task_(task) {}

  /// Checks whether the task can replace its worker, and sets `task_.result` only if it cannot.
  void check() {
    const Result<admin::RenewReport> report = ask_about_renewal(client_, task_.name, RenewAction::kCheck);
    if (!report.ok()) return end(RenewResult::kRefused, report.error().message);
    if (report.value().state == RenewState::kPossible) return;
    task_.report = report.value();
    take_refusal();
  }

  void say_skipped() { say("skipped; " + task_.report.reason); }

  void renew() {
    if (const std::string unreached = ShareClient(client_, {}).await_all_sidecars(); !unreached.empty()) {
      return end(RenewResult::kRefused, "a renewal needs all sidecars (" + unreached + ")");
    }
    cli::ClusterSnapshot before;
    if (auto cluster = client_.fresh_cluster(); cluster.ok()) before = std::move(cluster.value());
    if (!follow_task()) return;
    switch (task_.report.state.value()) {
      case RenewState::kRenewed: return await_rotation(before);
      case RenewState::kReloaded: task_.result = RenewResult::kReloaded; return say("reloaded; " + task_.report.reason);
      case RenewState::kFailed:
        task_.result = RenewResult::kFailed;
        // Do not fetch the worker's output during a systemd reload, because we would print it back into the same
        // journal.
        if (!run_.is_reload) add_lines_from_journal(client_.host, task_.report.output);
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
    client_.host.say_if_interrupted("the renewal of " + task_.name +
                                    " is not cancelled, and no further task is renewed");
    const Pace pace{time_left(), kRenewPollFirst, kRenewPollMost, kRenewSilenceMost};
    const Result<bool> has_ended = client_.poll(pace, [&]() -> Result<bool> {
      const auto report = ask_about_renewal(client_, task_.name, has_begun_ ? RenewAction::kPoll : first, id);
      if (!report.ok()) return report.error();
      task_.report = report.value();
      if (task_.report.state != RenewState::kRunning) return true;
      has_begun_ = true;
      say(task_.report.reason);
      return false;
    });
    if (!has_ended.ok()) {
      end(RenewResult::kUnknown, "the result is not known: " + has_ended.error().message);
    } else if (!has_ended.value()) {
      end(RenewResult::kUnknown,
          "timed out after " + config::duration_text(run_.timeout) +
              " (--timeout); the renewal is not cancelled, and the task's log will show its result");
    }
    return has_ended.ok() && has_ended.value();
  }

  void await_rotation(const cli::ClusterSnapshot& before) {
    using Kind = cli::RenewedRotation::Kind;
    const Instant since = client_.host.now();
    cli::RenewedRotation rotation;
    bool is_checked = false;
    static_cast<void>(client_.poll({std::min(time_left(), kLostRotationWait), kRenewPollFirst, kRenewPollMost}, [&] {
      const auto cluster = client_.fresh_cluster();
      is_checked = cluster.ok();
      if (!is_checked) client_.reconnect();
      rotation = is_checked ? cli::judge_renewed(task_.name, task_.report.ports, before, cluster.value())
                            : cli::RenewedRotation{Kind::kLost, "HAProxy was not checked: " + cluster.error().message};
      if (rotation.kind == Kind::kSettled) return true;
      say("waiting for HAProxy to use the new worker");
      return rotation.kind == Kind::kAbsent && client_.host.now() - since >= kAbsentRotationWait;
    }));
    if (rotation.kind == Kind::kLost) {
      return end(is_checked ? RenewResult::kFailed : RenewResult::kUnknown,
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

  [[nodiscard]] Duration time_left() const { return deadline_ - client_.host.now(); }

  void say(const std::string& step) {
    if (client_.format.json || std::exchange(last_step_, step) == step) return;
    static_cast<void>(client_.host.print(plain_text(task_.name + ": " + step) + "\n"));
  }

  Client& client_;
  const RenewRun& run_;
  cli::TaskRenewal& task_;
  const Instant deadline_ = client_.host.now() + run_.timeout;
  std::string last_step_;
  bool has_begun_ = false;
};

}  // namespace

cli::Outcome run_renew(Client& client, const RenewRun& run, std::vector<cli::TaskRenewal> tasks) {
  reactor::ignore_sigpipe();  // A closed stdout pipe must not kill the command with only some tasks renewed.
  // Tasks that the client's member relays to are reached through another member if that one is lost.
  const std::string relay = client.socket();
  std::optional<Client> direct;
  const auto client_of = [&](const cli::TaskRenewal& task) -> Client& {
    return task.socket == relay ? client : direct.emplace(client.at(task.socket));
  };
  bool should_continue = true;
  for (cli::TaskRenewal& task : tasks) {
    if (task.result == RenewResult::kSkipped) {
      OneRenewal(client_of(task), run, task).say_skipped();
    } else if (task.socket.empty()) {
      // We have no way to reach this task, which is normal for a task on another host when gossip is off. Unlike other
      // refusals, this one therefore does not keep the remaining tasks from being renewed.
      task.result = RenewResult::kRefused;
      task.report.reason = "it is known only from etcd; run `shoal renew` on its host or in its container";
    } else if (!run.is_reload) {
      OneRenewal(client_of(task), run, task).check();
      should_continue = should_continue && task.result != RenewResult::kRefused;
    }
  }
  for (cli::TaskRenewal& task : tasks) {
    if (!should_continue || task.result != RenewResult::kUntouched) continue;
    OneRenewal(client_of(task), run, task).renew();
    should_continue = task.went_well();
  }
  return cli::tell_renewals(tasks, client.format);
}

}  // namespace shoal::app
