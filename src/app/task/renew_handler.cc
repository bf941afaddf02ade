#include "app/task/renew_handler.h"

#include <string>
#include <utility>

#include "admin/servers.h"
#include "app/task/backends_tag.h"
#include "config/values.h"

namespace shoal::app {
namespace {

/// These two limits bound memory use. They must cover the renewals whose results `shoal renew` has yet to fetch,
/// because polling for a discarded entry yields RenewState::kForgotten.
constexpr std::size_t kRenewRequestsKept = 256;
constexpr std::size_t kRenewReportsKept = 8;

std::string renewal_step_text(task::RenewalStage stage) {
  switch (stage) {
    case task::RenewalStage::kQueued: return "waiting for an earlier worker to start or to finish its requests";
    case task::RenewalStage::kStoppingOld: return "stopping the old worker first";
    case task::RenewalStage::kStarting: return "starting the new worker";
    case task::RenewalStage::kProbation: return "the new worker is on probation";
    case task::RenewalStage::kSwitching:
    case task::RenewalStage::kDone:
    case task::RenewalStage::kFailed: break;
  }
  return "moving requests to the new worker";
}

std::string renewal_fault_text(const task::RenewalProgress& progress, const config::Worker& worker) {
  using Fault = task::RenewalFault;
  const std::string number = std::to_string(progress.number);
  switch (progress.fault) {
    case Fault::kExited: return "the new worker exited with status " + number;
    case Fault::kSignalled: return "the new worker was killed by signal " + number;
    case Fault::kNotExecutable:
      if (progress.number == 127) return "the new worker could not be started: its program or directory is missing";
      if (progress.number == 126) return "the new worker could not be started: its program cannot be executed";
      return "the new worker could not be started: the system lacks resources";
    case Fault::kNotReady:
      return "the new worker was not ready after " + config::duration_text(worker.ready_timeout) +
             " (worker.ready_timeout)";
    case Fault::kUnhealthy: return "the new worker failed its health check (worker.health)";
    case Fault::kNotInRotation: return "HAProxy did not take the new worker into rotation";
    case Fault::kTaskStops: return std::string(admin::kTaskIsStopping);
    case Fault::kFailsRequests: return "the new worker failed its probation";
    case Fault::kUndone: return "a command has undone the renewal, because this or another renewed task failed";
    case Fault::kNone: break;
  }
  return {};
}

/// Returns true if the new worker may have exited or hung because the old worker still holds a lock or pid file.
bool may_have_met_a_lock(const task::RenewalProgress& progress) {
  return progress.old_serves && !progress.has_passed_trial &&
         (progress.fault == task::RenewalFault::kExited || progress.fault == task::RenewalFault::kNotReady);
}

}  // namespace

RenewHandler::RenewHandler(const config::Config& config, Log& log, RenewApi& api, Task task)
    : config_(config), log_(log), task_(std::move(task)) {
  api.set_handler([this](const admin::RenewRequest& request, std::string_view from) { return answer(request, from); });
}

admin::RenewReport RenewHandler::answer(const admin::RenewRequest& request, std::string_view from) {
  using admin::RenewAction;
  using admin::RenewState;
  for (Request& known : requests_) {
    if (known.id != request.id || request.action == RenewAction::kCheck) continue;
    if (request.action == RenewAction::kUndo && !known.is_withdrawn) take_back(known);
    return report_on(known);
  }
  if (request.action == RenewAction::kPoll || request.action == RenewAction::kUndo) return {RenewState::kForgotten};
  if (task_.is_stopping()) return {RenewState::kStopping, std::string(admin::kTaskIsStopping)};
  if (config_.task.attach && request.action != RenewAction::kReload) {
    return {RenewState::kRefused, "it is attached to a server that shoal did not start (task.attach)",
            "run `shoal drain NAME --wait`, restart the server yourself, and run `shoal ready NAME`"};
  }
  if (request.action == RenewAction::kCheck) {
    return {.state = RenewState::kPossible,
            .backends = backends_tag_of(config_.task),
            .lacks_hold = task_.lacks_hold() ? std::optional(true) : std::nullopt,
            .needs_new_port = task_.needs_new_port() ? std::optional(true) : std::nullopt,
            .forwards_reload = config_.worker.forwards_hup_by_choice ? std::optional(true) : std::nullopt};
  }
  if (requests_.size() == kRenewRequestsKept) requests_.erase(requests_.begin());
  requests_.push_back(begin(request, from));
  return report_on(requests_.back());
}

void RenewHandler::take_back(Request& request) {
  if (request.run != 0) {
    request.is_withdrawn = task_.before.is_pending(request.run);
    if (request.is_withdrawn) task_.before.withdraw(request.run);
    return;
  }
  request.is_withdrawn = task_.withdraw(request.generation);
  if (!request.is_withdrawn) task_.undo(request.generation);
}

RenewHandler::Request RenewHandler::begin(const admin::RenewRequest& request, std::string_view from) {
  const bool is_reload = request.action == admin::RenewAction::kReload;
  const bool renews = !config_.task.attach && !(is_reload && config_.worker.forwards_hup_by_choice);
  Request out{request.id};
  if (is_reload) {
    task_.reread(renews);
    out.unapplied = task_.settings.unapplied(renews);
  }
  if (renews) {
    log_.info("an operator wants a new worker", {{"asked_by", from}});
    task_.limits.on_renewal_request(task_.now());
    out.run = task_.before.request(is_reload ? BeforeGate::Asker::kReload : BeforeGate::Asker::kCommand);
    if (out.run == 0) out.generation = task_.request();
  } else if (!config_.task.attach) {
    task_.forward_hup();
  }
  return out;
}

admin::RenewReport RenewHandler::report_on(const Request& request) const {
  if (request.is_withdrawn) {
    return {.state = admin::RenewState::kFailed,
            .reason = "a command has cancelled the renewal",
            .old_worker_serves = true,
            .is_undone = true};
  }
  admin::RenewReport report = request.run != 0 ? report_on_run(request.run) : report_on(request.generation);
  if (report.state == admin::RenewState::kRunning) report.limit_ms = to_ms(renewal_limit(config_));
  if (report.state == admin::RenewState::kReloaded && !config_.worker.before.empty())
    report.reason += "; worker.before has not run, because only a renewal runs it";
  if (report.state != admin::RenewState::kRunning && !request.unapplied.empty())
    report.unapplied = (report.unapplied ? *report.unapplied + "; " : "") + request.unapplied;
  return report;
}

admin::RenewReport RenewHandler::report_on(std::uint32_t generation) const {
  if (generation == 0) {
    return {admin::RenewState::kReloaded, config_.task.attach
                                              ? "the attached server was left as it is"
                                              : "the worker got SIGHUP, because worker.on_hup is \"forward\""};
  }
  for (const Ended& ended : ended_) {
    if (ended.generation == generation) return with_way_back(ended);
  }
  const task::RenewalProgress progress = task_.progress(generation);
  if (progress.is_over()) return {admin::RenewState::kForgotten};
  admin::RenewReport report{admin::RenewState::kRunning, renewal_step_text(progress.stage)};
  if (progress.stage == task::RenewalStage::kQueued && task_.awaits_sidecars())
    report.reason = config_.node.local ? "asking the proxy" : "asking the sidecars";
  if (progress.stage == task::RenewalStage::kProbation) report.probation_ms = to_ms(config_.worker.probation);
  if (task_.crashes() > 0) report.crashes = task_.crashes();
  if (const std::string obstacle = task_.probation_obstacle(); report.probation_ms && !obstacle.empty())
    report.reason = "the probation waits, because " + obstacle;
  return report;
}

admin::RenewReport RenewHandler::report_on_run(std::uint32_t run) const {
  for (const Ended& ended : ended_) {
    if (ended.run == run) return ended.report;
  }
  if (task_.is_stopping()) return {admin::RenewState::kFailed, std::string(admin::kTaskIsStopping)};
  if (!task_.before.is_pending(run)) return {admin::RenewState::kForgotten};
  admin::RenewReport report{admin::RenewState::kRunning, "running worker.before"};
  if (!task_.before.is_running(run) && !task_.before.is_due()) {
    report.reason = task_.before.command().is_running() ? "waiting for an earlier run of worker.before"
                                                        : renewal_step_text(task::RenewalStage::kQueued);
  }
  if (task_.crashes() > 0) report.crashes = task_.crashes();
  return report;
}

admin::RenewReport RenewHandler::with_way_back(const Ended& ended) const {
  const PortWitness& witness = task_.witness;
  admin::RenewReport report = ended.report;
  if (ended.generation != witness.rejected() || !report.old_worker_serves || witness.unconfirmed().empty())
    return report;
  if (witness.awaits_confirmation()) return {admin::RenewState::kRunning, "going back to the old worker"};
  report.unconfirmed = witness.unconfirmed();
  return report;
}

void RenewHandler::on_before_passed(std::uint32_t run, std::uint32_t generation) {
  for (Request& request : requests_) {
    if (request.run != run) continue;
    request.run = 0;
    request.generation = generation;
  }
}

void RenewHandler::on_before_failed(std::uint32_t run, const BeforeCommand::Result& result, bool old_serves) {
  if (ended_.size() == kRenewReportsKept) ended_.erase(ended_.begin());
  ended_.push_back({0, {admin::RenewState::kFailed, result.failure, result.fix, old_serves, {}, result.output}, run});
  reject(ended_.back());
}

void RenewHandler::reject(Ended& ended) {
  admin::RenewReport& report = ended.report;
  const std::string keys = task_.settings.on_rejected(report.reason);
  if (!keys.empty())
    report.unapplied = "the task has gone back to its previous " + keys + "; only a reload tries the new values again";
  task_.releases.on_rejected(ended.generation, !keys.empty());
  task_.releases.describe(report);
}

void RenewHandler::on_ended(const task::RenewalProgress& progress, const status::WorkerTrouble& trouble) {
  if (ended_.size() == kRenewReportsKept) ended_.erase(ended_.begin());
  ended_.push_back({progress.generation, {admin::RenewState::kRenewed}});
  admin::RenewReport& report = ended_.back().report;
  if (progress.stage == task::RenewalStage::kDone) {
    for (std::size_t i = 0; i < config_.task.services.size(); ++i) report.ports.push_back(task_.port(i));
    report.probation_ms = to_ms(config_.worker.probation);
    if (task_.crashes() > 0) report.crashes = task_.crashes();
    if (config_.task.warm_up > Duration{}) report.warm_up_ms = to_ms(task_.warm_up_left());
    if (config_.worker.probation > Duration{} && !task_.has_seen_requests()) {
      report.is_untested = true;
      log_.info("no request has tested the new worker", {{"generation", progress.generation}});
    }
    task_.settings.on_passed();
    task_.releases.on_passed();
    task_.releases.describe(report);
    return;
  }
  report.state = admin::RenewState::kFailed;
  report.reason = renewal_fault_text(progress, config_.worker);
  if (progress.fault == task::RenewalFault::kTaskStops) return;
  report.old_worker_serves = progress.old_serves;
  const bool fails_requests = progress.fault == task::RenewalFault::kFailsRequests;
  if (!trouble.seen.empty()) report.reason.append(fails_requests ? ": it " : ": ").append(trouble.seen);
  report.fix = trouble.fix;
  if (progress.fault == task::RenewalFault::kUndone) report.is_undone = true;
  reject(ended_.back());
  // Without an old worker to go back to, the supervisor has logged nothing.
  if (fails_requests && !progress.old_serves) {
    log_.error("the new worker has failed its probation, and no old worker is left",
               {{"reason", report.reason}, {"fix", "put a working program in place, and renew again"}});
  }
  if (may_have_met_a_lock(progress)) {
    report.fix.append(report.fix.empty() ? "" : "; ");
    report.fix.append(admin::kLockHint).append(" keeps the application from running twice, restart the task with ");
    report.fix.append("worker.renewal = \"stop-first\"");
  }
  if (progress.fault != task::RenewalFault::kNotExecutable) report.output = task_.last_output();
}

}  // namespace shoal::app
