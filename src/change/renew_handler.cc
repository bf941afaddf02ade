#include "change/renew_handler.h"

#include <algorithm>
#include <string>
#include <utility>

#include "admin/servers.h"
#include "change/backends_tag.h"
#include "change/time_limits.h"
#include "cli/renew/renew_text.h"
#include "config/limits.h"
#include "config/settings_file.h"
#include "config/values.h"

namespace shoal::change {
namespace {

/// These two limits bound memory use. They must cover the renewals whose results `shoal renew` has yet to fetch,
/// because polling for a discarded entry yields RenewState::kForgotten.
constexpr std::size_t kRenewRequestsKept = 256;
constexpr std::size_t kRenewReportsKept = 8;
// Linux gives a process 2 MiB of variables by default, and base64 adds a third.
constexpr std::size_t kVariablesTextMax = std::size_t{4} << 20U;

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
    case Fault::kInDoubt: return "the new worker has not shown that it works";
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

admin::RenewReport RenewHandler::answer(const admin::RenewRequest& request, std::string_view from) {
  using admin::RenewAction;
  using admin::RenewState;
  for (Request& known : requests_) {
    if (known.id != request.id || request.action == RenewAction::kCheck) continue;
    if (request.action == RenewAction::kUndo && !known.is_withdrawn) take_back(known);
    return report_on(known);
  }
  if (request.action == RenewAction::kPoll || request.action == RenewAction::kUndo) return {RenewState::kForgotten};
  if (cores_.supervisor.is_stopping()) return {RenewState::kStopping, std::string(admin::kTaskIsStopping)};
  take_variables(request);
  if (config_.task.attach && request.action != RenewAction::kReload) {
    return {RenewState::kRefused, "it is attached to a server that shoal did not start (task.attach)",
            "run `shoal drain NAME --wait`, restart the server yourself, and run `shoal ready NAME`"};
  }
  if (request.action == RenewAction::kCheck) {
    admin::RenewReport report{.state = RenewState::kPossible, .backends = backends_tag_of(config_.task)};
    if (config_.worker.forwards_hup_by_choice) report.forwards_reload = true;
    driver_.describe_way(report);
    return report;
  }
  if (requests_.size() == kRenewRequestsKept) requests_.erase(requests_.begin());
  requests_.push_back({.id = request.id, .is_reload = request.action == RenewAction::kReload});
  requests_.back().is_reload ? begin_reload(request, std::string(from)) : renew(requests_.back(), from);
  return report_on(requests_.back());
}

void RenewHandler::take_back(Request& request) {
  request.is_withdrawn = driver_.withdraw(request.ticket);
  if (!request.is_withdrawn && request.ticket.generation != 0) driver_.undo(request.ticket.generation);
}

void RenewHandler::take_variables(const admin::RenewRequest& request) {
  if (!request.variables) return;
  const std::size_t at = request.variables_at.value_or(0);
  if (at == 0) variables_of_ = request.id;
  if (variables_of_ != request.id || at > variables_.size() || at > kVariablesTextMax) {
    variables_of_ = 0;
    return;
  }
  variables_.resize(at);
  variables_.append(*request.variables);
}

void RenewHandler::begin_reload(const admin::RenewRequest& request, const std::string& from) {
  const bool renews = !config_.task.attach && !config_.worker.forwards_hup_by_choice;
  const auto done = [this, id = request.id, from, renews](const TaskReload::Result& result) {
    const auto known =
        std::find_if(requests_.begin(), requests_.end(), [id](const Request& one) { return one.id == id; });
    if (known == requests_.end()) return;
    known->reload = result;
    if (!result.refusal.empty() || config_.task.attach) return;
    driver_.on_reload();
    renews ? renew(*known, from) : driver_.forward_hup();
  };
  std::optional<std::vector<std::string>> variables;
  if (request.variables) {
    const std::string text = std::exchange(variables_, {});
    if (std::exchange(variables_of_, 0) == request.id) variables = admin::decode_variables(text);
    if (!variables) return done({"the unit's variables have not arrived whole", "reload again"});
  }
  driver_.on_request();
  cores_.reload.request({.is_strict = true, .renews = renews, .variables = std::move(variables), .done = done});
}

void RenewHandler::renew(Request& request, std::string_view from) {
  log_.info("an operator wants a new worker", {{"asked_by", from}});
  driver_.on_request();
  request.ticket = driver_.request(request.is_reload);
}

admin::RenewReport RenewHandler::report_on(const Request& request) const {
  if (request.is_withdrawn) {
    return {.state = admin::RenewState::kFailed,
            .reason = "a command has cancelled the renewal",
            .old_worker_serves = true,
            .is_undone = true};
  }
  if (request.reload && !request.reload->refusal.empty()) {
    admin::RenewReport refused{admin::RenewState::kRefused, request.reload->refusal, request.reload->fix};
    driver_.describe_links(refused);
    return refused;
  }
  admin::RenewReport report{admin::RenewState::kRunning, "checking the changed routes"};
  if (request.reload || !request.is_reload) {
    report = request.ticket.run != 0 ? report_on_run(request.ticket.run) : report_on(request.ticket.generation);
  }
  if (request.reload) report = with_reload(std::move(report), *request.reload);
  if (report.state == admin::RenewState::kRunning) report.limit_ms = to_ms(renewal_limit(config_));
  if (report.state == admin::RenewState::kReloaded && !config_.worker.before.empty())
    report.reason += "; worker.before has not run, because only a renewal runs it";
  return report;
}

admin::RenewReport RenewHandler::with_reload(admin::RenewReport report, const TaskReload::Result& reload) const {
  using admin::RenewState;
  if (report.state == RenewState::kRunning) return report;
  const auto add = [&report](const std::string& note) {
    if (!note.empty()) report.unapplied = (report.unapplied ? *report.unapplied + "; " : "") + note;
  };
  bool has_pending_options = false;
  if (reload.changes_routes && !cores_.supervisor.is_stopping()) {
    if (cores_.reload.is_changing_routes())
      return {RenewState::kRunning, "waiting for the proxies to confirm the routes"};
    const Routes::Outcome& routes = cores_.reload.route_outcome();
    if (!routes.fault.empty()) report.route_fault = routes.fault;
    add(routes.note);
    has_pending_options = routes.has_pending_options;
    if (report.state == RenewState::kFailed && cores_.reload.keeps_protection())
      add("the new auth or allow stays in force beside the former one, until you undo it in the file and reload");
  }
  if (report.state == RenewState::kFailed) return report;
  std::vector<std::string> applied = reload.applied;
  if (has_pending_options && std::erase(applied, "task.route_option") > 0) {
    add("if the backend has other tasks, the change of task.route_option may be pending and untested: reload them "
        "too, or it applies with no probation when they stop");
  }
  report.applied = config::joined_keys(applied);
  if (!applied.empty() && !reload.removed.empty())
    *report.applied += " (without " + config::abridged(config::joined_keys(reload.removed)) + ")";
  add(reload.unapplied);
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
  const task::RenewalProgress progress = cores_.renewer.progress(generation);
  if (progress.is_over()) return {admin::RenewState::kForgotten};
  admin::RenewReport report{admin::RenewState::kRunning, renewal_step_text(progress.stage)};
  if (progress.stage == task::RenewalStage::kQueued && cores_.supervisor.can_renew() && !cores_.renewer.is_exposed())
    report.reason = config_.node.local ? "asking the proxy" : "asking the sidecars";
  if (progress.stage == task::RenewalStage::kSwitching && config_.task.is_portless)
    report.reason = "the new worker takes over";
  if (progress.stage == task::RenewalStage::kProbation) report.probation_ms = to_ms(config_.worker.probation);
  if (cores_.supervisor.crashes() > 0) report.crashes = cores_.supervisor.crashes();
  if (const std::string obstacle = driver_.probation_obstacle(); report.probation_ms && !obstacle.empty())
    report.reason = "the probation waits, because " + obstacle;
  return report;
}

admin::RenewReport RenewHandler::report_on_run(std::uint32_t run) const {
  for (const Ended& ended : ended_) {
    if (ended.run == run) return ended.report;
  }
  if (cores_.supervisor.is_stopping()) return {admin::RenewState::kFailed, std::string(admin::kTaskIsStopping)};
  const Before before = driver_.state_of_run(run);
  if (before == Before::kOver) return {admin::RenewState::kForgotten};
  admin::RenewReport report{admin::RenewState::kRunning, "running worker.before"};
  if (before == Before::kAwaitsRun) report.reason = "waiting for an earlier run of worker.before";
  if (before == Before::kAwaitsRenewal) report.reason = renewal_step_text(task::RenewalStage::kQueued);
  if (cores_.supervisor.crashes() > 0) report.crashes = cores_.supervisor.crashes();
  return report;
}

admin::RenewReport RenewHandler::with_way_back(const Ended& ended) const {
  const PortWitness& witness = cores_.witness;
  admin::RenewReport report = ended.report;
  const cli::RequestWatch::Fate fate = cores_.probation.fate_of_old(ended.generation);
  if (fate == cli::RequestWatch::Fate::kUnknown) return {admin::RenewState::kRunning, "going back to the old worker"};
  if (fate == cli::RequestWatch::Fate::kFailsToo) cli::excuse_by_outage(report);
  if (ended.generation != witness.rejected() || !report.old_worker_serves || witness.unconfirmed().empty())
    return report;
  if (witness.awaits_confirmation()) return {admin::RenewState::kRunning, "going back to the old worker"};
  report.unconfirmed = witness.unconfirmed();
  return report;
}

void RenewHandler::on_before_passed(std::uint32_t run, std::uint32_t generation) {
  for (Request& request : requests_) {
    if (request.ticket.run == run) request.ticket = {0, generation};
  }
}

void RenewHandler::on_before_failed(std::uint32_t run, const status::WorkerTrouble& trouble,
                                    const admin::LastOutput& output) {
  const bool old_serves = cores_.supervisor.has_ready_worker();
  if (ended_.size() == kRenewReportsKept) ended_.erase(ended_.begin());
  ended_.push_back({0, {admin::RenewState::kFailed, trouble.seen, trouble.fix, old_serves, {}, output}, run});
  reject(ended_.back());
}

bool RenewHandler::reject(Ended& ended) {
  was_kept_out_ = false;
  admin::RenewReport& report = ended.report;
  const Undone undone = driver_.reject_release(ended.generation, report);
  if (!undone.settings.empty())
    report.unapplied = "the task has undone the changes to " + undone.settings +
                       ", but a restart would apply them, so undo them in the files too";
  return !undone.settings.empty() || undone.avoids_link || !config_.worker.before.empty();
}

void RenewHandler::on_ended(const task::RenewalProgress& progress, const status::WorkerTrouble& trouble) {
  if (ended_.size() == kRenewReportsKept) ended_.erase(ended_.begin());
  ended_.push_back({progress.generation, {admin::RenewState::kRenewed}});
  admin::RenewReport& report = ended_.back().report;
  const bool has_passed = progress.stage == task::RenewalStage::kDone;
  std::string remark =
      has_passed && cores_.probation.fails_as_before() ? "most of its requests fail, as they did before" : "";
  if (const std::string more = driver_.remark(); !more.empty()) remark.append(remark.empty() ? "" : "; ").append(more);
  if (!remark.empty()) {
    report.remark = remark;
    log_.info("a remark on the renewal", {{"generation", progress.generation}, {"reason", remark}});
  }
  if (has_passed) {
    if (!config_.task.is_portless) report.ports = cores_.task.ports();
    report.probation_ms = to_ms(config_.worker.probation);
    if (cores_.supervisor.crashes() > 0) report.crashes = cores_.supervisor.crashes();
    if (config_.task.warm_up > Duration{}) report.warm_up_ms = to_ms(driver_.warm_up_left());
    if (config_.worker.probation > Duration{} && !config_.task.is_portless && !cores_.probation.has_seen_requests()) {
      report.is_untested = true;
      log_.info("no request has tested the new worker", {{"generation", progress.generation}});
    }
    if (const std::string doubt = cores_.probation.doubt(); !doubt.empty()) report.doubt = doubt;
    return driver_.keep_release(report);
  }
  report.state = admin::RenewState::kFailed;
  report.reason = renewal_fault_text(progress, config_.worker);
  if (progress.fault == task::RenewalFault::kTaskStops) return;
  report.old_worker_serves = progress.old_serves;
  const bool fails_requests = progress.fault == task::RenewalFault::kFailsRequests;
  if (!trouble.seen.empty()) report.reason.append(fails_requests ? ": it " : ": ").append(trouble.seen);
  report.fix = trouble.fix;
  if (progress.fault == task::RenewalFault::kUndone) report.is_undone = true;
  if (progress.fault == task::RenewalFault::kInDoubt) {
    report.doubt = trouble.seen;
    report.fix = "if the change is meant to do that, repeat it";
  }
  const bool still_runs = fails_requests || progress.fault == task::RenewalFault::kUnhealthy ||
                          progress.fault == task::RenewalFault::kNotInRotation;
  const bool can_go_back = reject(ended_.back());
  if (!progress.old_serves && !report.is_undone && can_go_back && !cores_.supervisor.is_stopping()) {
    report.restarts_good_release = true;
    if (still_runs) driver_.replace_worker(progress.generation);
  }
  was_kept_out_ = progress.fault == task::RenewalFault::kNotInRotation;
  // Without an old worker to go back to, the supervisor has logged nothing.
  if (fails_requests && !progress.old_serves) {
    log_.error("the new worker has failed its probation, and no old worker is left",
               {{"reason", report.reason}, {"fix", "put a working program in place, and renew again"}});
  }
  if (may_have_met_a_lock(progress)) {
    report.fix_without_lock = report.fix;
    report.fix.append(report.fix.empty() ? "" : "; ");
    report.fix.append("if a lock or a pid file keeps the application from running twice, restart the task with ");
    report.fix.append("worker.renewal = \"stop-first\"");
  }
  if (progress.fault != task::RenewalFault::kNotExecutable && !report.doubt) report.output = driver_.last_output();
}

}  // namespace shoal::change
