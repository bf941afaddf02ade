#include "cli/deploy/deployment.h"

#include <algorithm>
#include <set>

#include "cli/deploy/rollback_plan.h"
#include "cli/share/share_answer.h"
#include "cli/steer/maintenance_verdict.h"
#include "config/values.h"
#include "share/deployment_record.h"

namespace shoal::cli {
namespace {

constexpr Duration kDeployProgressEvery = 15s;
// A sidecar's report may be incomplete for a moment, so a deployment waits this long before it refuses to begin.
constexpr Duration kSettleTime = 3s;
constexpr Duration kSwitchBackPatience = 2min;
// A rollback waits this long for a task of the previous version that is starting.
constexpr Duration kRollbackPatience = 15s;
// If a version is still unjudged this long after its switch, assume that nobody is judging it.
constexpr Duration kProbationsLastUpTo = 2min;

bool is_viable_task(const DeployTask& task) { return task.is_viable(); }
bool is_serving_new_task(const DeployTask& task) { return task.is_new() && task.gets_requests; }
bool is_healthy_old_task(const DeployTask& task) { return task.is_old() && task.is_healthy; }
bool is_standby_old_task(const DeployTask& task) { return is_healthy_old_task(task) && !task.has_share; }
bool is_chosen_old_task(const DeployTask& task) {
  return task.is_old() && task.has_share && (task.gets_requests || (task.failure.empty() && task.refusal.empty()));
}
bool is_old_stand_in(const DeployTask& task) { return task.is_old() && !task.has_share && task.gets_requests; }

/// A task that stands in for another one needs no replacement of its own.
std::uint32_t count_needed_old_tasks(const DeployTasks& tasks) {
  return std::max(count_where(tasks, is_chosen_old_task), count_where(tasks, is_old_stand_in));
}

/// Returns the reason why the new version could not get all requests at every sidecar, or an empty string if it could.
std::string find_obstacle(const DeployOptions& options, const admin::ShareAnswer& answer, const share::Rule& rule) {
  for (const PendingSidecar& sidecar : pending_sidecars(answer, options.backend, 0)) {
    if (sidecar.is_final) return "a deployment needs all sidecars (" + to_text(sidecar) + ")";
  }
  for (const share::Share& each : rule.shares) {
    if (each.has_tag_of(options.tag) || each.amount == 0 || each.amount == share::kWhole) continue;
    return "another release is under way: " + share::tag_text(each) + " has " + share::amount_text(each.amount) +
           "; let it finish, or end it with `shoal deploy " + options.backend + " --rollback`";
  }
  return {};
}

}  // namespace

void Deployment::on_snapshot(DeploySnapshot snapshot) {
  snapshot_ = std::move(snapshot);
  for (const admin::SidecarShares& sidecar : snapshot_.shares.sidecars) {
    if (!sidecar.error.empty() || backend_at(sidecar, options_.backend) != nullptr) continue;
    snapshot_.cluster.absent_backends.insert(backend_at(sidecar.name, options_.backend));
  }
  tasks_ = deploy_tasks(snapshot_, options_.backend, options_.tag);
  rule_ = rule_in_force(snapshot_.shares, options_.backend);
}

DeployStep Deployment::next(Instant now) {
  now_ = now;
  if (!options_.rolls_back && (phase_ <= Phase::kConfirming || phase_ == Phase::kSwitchingBack)) {
    if (std::string line = sidecars_.take_absence(now, snapshot_.shares); !line.empty()) tell("wait", std::move(line));
  }
  if (sidecars_.is_behind(now, snapshot_.shares)) return {};
  probation_.on_snapshot(now, tasks_, snapshot_.cluster);
  way_back_.on_snapshot(snapshot_);
  switch (phase_) {
    case Phase::kBeginning: return begin();
    case Phase::kStaging: return start_tasks();
    case Phase::kStarting: return await_tasks();
    case Phase::kSwitching: return after_switch();
    case Phase::kRollingOut: return after_rollout();
    case Phase::kConfirming: return confirm();
    case Phase::kStoppingOld: return after_stop();
    case Phase::kRollingBack: return after_rollback();
    case Phase::kSwitchingBack: return after_switch_back();
    case Phase::kFailing: return stop_new();
    case Phase::kStoppingNew: return unpin();
    case Phase::kEnded: break;
  }
  return {DeployStep::Kind::kEnd};
}

void Deployment::on_step_failed(Error error) {
  step_error_ = std::move(error);
  if (phase_ >= Phase::kSwitchingBack) tell("note", step_error_.message);
}

void Deployment::on_command_ended(int status) {
  command_runs_ = false;
  command_status_ = status;
}

std::vector<std::string> Deployment::serving() const {
  if (!rule_.empty()) return serving_tags(snapshot_.shares, options_.backend);
  // Sidecars report versions only for a backend with a traffic-splitting rule, so derive the versions from the tasks.
  std::set<std::string> tags;
  for (const DeployTask& task : tasks_) {
    if (!task.gets_requests) continue;
    tags.insert(task.version.empty() ? std::string(kOthersText)
                                     : std::string(options_.tag.tag.view()) + "=" + task.version);
  }
  return {tags.begin(), tags.end()};
}

std::string Deployment::unjudged_warning() const {
  if (!way_back_.exists() || (has_verdict_ && phase_ != Phase::kSwitchingBack)) return {};
  return tag() + " has not passed its probation, and nothing watches it now; run this command again to judge it, or " +
         rollback_command() + " to return to the old version";
}

// ---- Before requests are switched to the new version

std::optional<DeployStep> Deployment::await_sidecars() {
  const SidecarWait::Verdict verdict = sidecars_.await_all(now_, snapshot_.shares);
  if (verdict == SidecarWait::Verdict::kProceed) return std::nullopt;
  if (verdict == SidecarWait::Verdict::kWait) return DeployStep();
  const std::string why = "a deployment needs all sidecars (" + unreached_text(snapshot_.shares) + ")";
  return phase_ == Phase::kBeginning ? refuse(why) : leave_unfinished(why);
}

/// If this deployment went ahead, the other one would give up, and a failure of ours would return to its unjudged
/// version. The other command may have been interrupted, so the wait must be short.
bool Deployment::awaits_other_probation() {
  const share::Share* const whole = rule_.whole();
  if (whole == nullptr || whole->has_tag_of(options_.tag) || count_where(tasks_, is_standby_old_task) == 0)
    return false;
  // A rule's revision is the time at which it was set.
  const bool is_recent = unix_ms_ - static_cast<std::int64_t>(snapshot_.shares.version) < to_ms(kProbationsLastUpTo);
  if (!is_recent || !share::DeploymentRecord(memory_of(snapshot_.shares).deployment).is_unjudged(*whole)) return false;
  if (waits_for_other_since_ == kNever) tell("wait", "waiting for the probation of " + share::tag_text(*whole));
  waits_for_other_since_ = earlier(waits_for_other_since_, now_);
  return now_ - waits_for_other_since_ < options_.probation.value_or(Duration{}) + 2 * Probation::kServingTime;
}

DeployStep Deployment::begin() {
  if (!options_.rolls_back || snapshot_.shares.sidecars.empty()) {
    if (auto step = await_sidecars()) return *std::move(step);
  }
  if (snapshot_.shares.sidecars.empty()) return refuse("no sidecar or proxy is known; start one first");
  if (options_.rolls_back) return roll_back();
  if (const std::string why = find_obstacle(options_, snapshot_.shares, rule_); !why.empty()) return refuse(why);
  if (awaits_other_probation()) return {};
  // Wait for every sidecar's server list, because a missing list could make the backend look empty.
  for (const admin::SidecarServers& sidecar : snapshot_.cluster.sidecars) {
    if (sidecar.error.empty()) continue;
    if (!has_held(true, kSettleTime)) return {};
    return refuse("a deployment needs all sidecars (" + sidecar.name + ": " + sidecar.error + ")");
  }
  if (const std::string why = why_no_steps(options_, snapshot_.shares, tasks_); !why.empty()) {
    return has_held(true, kSettleTime) ? refuse(why) : DeployStep();
  }
  if (const std::string why = why_token_is_short(); !why.empty()) return refuse(why);
  if (const std::string why = why_no_totals(snapshot_.cluster); !why.empty()) return refuse(why);
  first_rule_ = rule_;
  old_ = OldTasks(tasks_);
  for (const DeployTask& task : tasks_) {
    was_serving_ = was_serving_ || is_serving_new_task(task) ||
                   (task.is_new() && task.has_share && rule_.find(options_.tag) != nullptr);
  }
  count_ = options_.count > 0 ? options_.count : std::max(count_replaced_tasks(), 1U);
  if (const std::string why = why_tag_is_used(options_, snapshot_.shares, tasks_, count_); !why.empty()) {
    return refuse(why);
  }
  was_rejected_ = is_rejected(snapshot_.shares, options_);
  if (was_serving_ && !has_amount(0) && is_unjudged(snapshot_.shares, options_)) way_back_.resume(snapshot_);
  if (is_in_maintenance(snapshot_.shares, options_.backend) && !old_.versions().empty()) {
    tell("note", "during the maintenance no request can test " + tag() + ", so the old tasks will stay on standby");
  }
  watch_.emplace(options_, count_, tasks_, unix_ms_);
  enter(Phase::kStaging);
  if (rule_.empty() && old_.versions().empty() && !was_serving_ && !options_.command.empty())
    return stage_first_version();
  return was_serving_ || is_unknown_backend(snapshot_.shares, options_.backend) || old_.versions().empty()
             ? start_tasks()
             : stage();
}

std::uint32_t Deployment::count_replaced_tasks() const {
  if (!has_amount(share::kWhole)) return count_needed_old_tasks(tasks_);
  // The tasks being replaced are normally the old tasks that get requests. Here none do, because an earlier run has
  // already given the new version 100%. So count the tasks of the version that a rollback would restore.
  const Result<share::Rule> back = plan_rollback(snapshot_, options_.backend);
  if (!back.ok()) return count_needed_old_tasks(tasks_);
  const share::Share* const previous = back.value().whole();
  return static_cast<std::uint32_t>(std::count_if(tasks_.begin(), tasks_.end(), [previous](const DeployTask& task) {
    return is_healthy_old_task(task) && (previous == nullptr || task.version == previous->value.view());
  }));
}

DeployStep Deployment::stage() {
  // Setting the new version to 0% is not enough, because a new task with a mistyped tag would still get requests. So
  // also pin the old version at 100%.
  share::Share old;
  if (rule_.whole() == nullptr && old_.versions().size() == 1 &&
      share::parse_tag(std::string(options_.tag.tag.view()) + "=" + *old_.versions().begin(), old).empty() &&
      rule_.find(old) == nullptr) {
    staged_.shares.push_back({old.tag, old.value, share::kWhole});
  }
  staged_.shares.push_back({options_.tag.tag, options_.tag.value, 0});
  tell("standby", "putting " + tag() + " on standby");
  return {DeployStep::Kind::kSetShares, staged_};
}

/// A first version needs no standby. It gets its share at once, because only a rule can carry the deployment's record.
DeployStep Deployment::stage_first_version() {
  is_first_ = true;
  staged_.shares.push_back({options_.tag.tag, options_.tag.value, share::kWhole});
  return {.kind = DeployStep::Kind::kSetShares, .shares = staged_, .is_first = true};
}

DeployStep Deployment::start_tasks() {
  if (step_error_.code != 0) {
    keeps_healthy_ = true;
    return fail("it could not be put on standby: " + step_error_.message);
  }
  if (is_overtaken()) return give_way();
  const std::uint32_t running = count_where(tasks_, is_viable_task);
  const bool starts = (running < count_ || was_rejected_) && !options_.command.empty();
  // An interrupted earlier run may have started tasks that have not joined yet, so wait before starting more. The sign
  // of an earlier run is that the traffic-splitting rule already names the new version. A deployment to a backend
  // that has a rule but no tasks leaves no such sign. In that case, always wait.
  const bool may_be_rerun = first_rule_.find(options_.tag) != nullptr || (old_.versions().empty() && !is_first_);
  if (starts && may_be_rerun && now_ - entered_at_ < StartWatch::kJoinTime) return {};
  enter(Phase::kStarting);
  DeployStep step = starts ? start_command() : DeployStep();
  if (!starts && !options_.command.empty()) {
    tell("note", tag() + " has " + tasks_text(running) +
                     " already, so the command is not run; a changed program needs a new value, or `shoal renew`");
  }
  step.mark = DeployMark::kStarting;
  tell("wait", "waiting for " + tasks_text(count_) + " with " + tag() +
                   (options_.count == 0 && count_ > 1 ? ", as many as the old version has; --count changes that" : ""));
  return step;
}

DeployStep Deployment::start_command() {
  enter(Phase::kStarting);
  watch_.emplace(options_, count_, tasks_, unix_ms_);
  has_run_command_ = command_runs_ = true;
  tell("start", "running " + options_.command[0]);
  return {.kind = DeployStep::Kind::kStartCommand, .mark = DeployMark::kStarting};
}

DeployStep Deployment::await_tasks() {
  if (step_error_.code != 0) return fail_to_start(step_error_.message);
  if (is_overtaken()) return give_way();
  if (const std::string why = find_failure(); !why.empty()) {
    if (has_run_command_ || options_.command.empty() || way_back_.exists()) return fail_to_start(why);
    tell("note", why + "; it was left from an earlier attempt");
    return start_command();
  }
  // A new task can get requests before the switch: in its other backends, or if an earlier run has made the switch.
  if (const std::string why = probation_.casualty(); !why.empty()) return was_serving_ ? switch_back(why) : fail(why);
  if (auto step = await_sidecars()) return *std::move(step);
  std::string missing = why_not_ready();
  if (has_held(missing.empty(), command_runs_ ? kForegroundTime : kStandbyTime)) return switch_over();
  if (missing.empty()) return {};
  if (const std::string names = follow_before_commands(); !names.empty())
    missing += "; worker.before is running in " + names;
  if (now_ - std::max(entered_at_, before_seen_at_) >= options_.longest_wait()) {
    keeps_healthy_ = true;
    return fail_to_start("timed out after " + config::duration_text(options_.longest_wait()) +
                         " (--timeout): " + missing + (command_runs_ ? "; the command has not ended" : ""));
  }
  const bool is_about_to_fail = watch_ && !watch_->mistake().empty();
  if (!is_about_to_fail && now_ - told_at_ >= kDeployProgressEvery) tell("wait", missing);
  return {};
}

/// Returns the names of the new tasks that run worker.before. The default timeout begins when they have finished.
std::string Deployment::follow_before_commands() {
  std::vector<std::string> names;
  for (const DeployTask& task : tasks_) {
    if (!task.is_viable() || task.before_limit_s == 0) continue;
    names.push_back(task.name);
    const Duration limit = options_.longest_wait() + std::chrono::seconds(task.before_limit_s);
    if (options_.timeout == Duration{} && now_ - entered_at_ < limit) before_seen_at_ = now_;
  }
  return first_few_text(names);
}

/// An earlier run may have made the switch, in which case the requests must return to the old version.
DeployStep Deployment::fail_to_start(const std::string& why) {
  return way_back_.exists() ? switch_back(why) : fail(why);
}

std::string Deployment::find_failure() {
  std::string why = watch_ ? watch_->check(now_, snapshot_, tasks_, command_runs_) : "";
  return why.empty() ? command_failure() : why;
}

std::string Deployment::find_casualty() const {
  const std::string casualty = probation_.casualty();
  return casualty.empty() ? command_failure() : casualty;
}

std::string Deployment::command_failure() const {
  return command_status_ == 0 ? "" : "the command exited with status " + std::to_string(command_status_);
}

std::string Deployment::why_token_is_short() const {
  if (count_where(tasks_, is_healthy_old_task) == 0) return {};
  const int steps = options_.has_steps ? static_cast<int>(options_.steps.size()) : 0;
  return token_.why_too_short(steps * options_.hold + probation_.longest());
}

std::string Deployment::why_not_ready() const {
  const std::vector<std::string> names = names_where(tasks_, is_viable_task);
  if (names.empty()) {
    if (watch_ && !watch_->mistake().empty()) return watch_->mistake();
    const auto is_new_backup = [](const DeployTask& task) { return task.runs && task.is_backup && task.has_new_tag; };
    return "no task with " + tag() + " has joined the backend " + options_.backend +
           (count_where(tasks_, is_new_backup) > 0 ? ", except as a backup" : "");
  }
  WaitVerdict verdict =
      judge_wait({WaitGoal::Kind::kServing, count_, options_.backend, {tag()}, names}, snapshot_.cluster);
  if (verdict.holds) return {};
  verdict.missing.insert(verdict.missing.begin(), verdict.summary);
  return first_few_text(verdict.missing, "; ");
}

bool Deployment::is_overtaken() const {
  if (rule_.empty()) return !staged_.empty();
  const share::Share& last = rule_.shares[rule_.shares.size() - 1];
  if (last.has_tag_of(options_.tag)) return last.amount == 0 && was_serving_ && !(rule_ == first_rule_);
  return !staged_.empty() || first_rule_.find(last) == nullptr;
}

// ---- Switching requests to the new version

DeployStep Deployment::switch_over() {
  if (const std::string why = why_token_is_short(); !why.empty() && !has_amount(share::kWhole)) {
    keeps_healthy_ = true;
    return fail(why);
  }
  const bool has_old = count_where(tasks_, is_healthy_old_task) > 0;
  way_back_.on_switch(snapshot_, has_old && (is_first_ || !has_amount(share::kWhole)));
  probation_.begin(tasks_);
  if (options_.has_steps && has_old) {
    enter(Phase::kRollingOut);
    return {DeployStep::Kind::kRollOut};
  }
  if (options_.has_steps) tell("note", "there is no healthy old task to compare with, so the steps are skipped");
  probation_.on_switch(now_);
  enter(Phase::kSwitching);
  if (has_amount(share::kWhole)) return {};
  tell("switch", "switching to " + tag());
  DeployStep step{DeployStep::Kind::kSetShares};
  step.shares.shares.push_back({options_.tag.tag, options_.tag.value, share::kWhole});
  // Until now, a backend without a rule had no place for the deployment's record.
  if (rule_.empty() && has_old) step.mark = DeployMark::kSwitched;
  return step;
}

DeployStep Deployment::after_switch() {
  // If the switch has taken effect although its confirmation was lost, the new version must not stay unwatched.
  const bool is_unconfirmed = phase_ == Phase::kSwitching && step_error_.code < 128 && has_amount(share::kWhole);
  if (step_error_.code != 0 && !is_unconfirmed) return leave_unfinished(step_error_.message, step_error_.code);
  enter(Phase::kConfirming);
  if (options_.probation > Probation::kServingTime && count_where(tasks_, is_healthy_old_task) > 0) {
    tell("wait", "watching the new tasks for " + config::duration_text(*options_.probation) + " (--probation)");
  }
  return confirm();
}

DeployStep Deployment::after_rollout() {
  const bool is_rolled_back = has_amount(0) && snapshot_.shares.version != way_back_.revision_before_switch();
  if (step_error_.code == kExitFailed && is_rolled_back) return fail(step_error_.message);
  probation_.after_rollout(now_, tasks_, snapshot_.cluster);
  return after_switch();
}

DeployStep Deployment::confirm() {
  if (!has_amount(share::kWhole)) return give_way();
  if (const std::string why = find_casualty(); !why.empty()) return switch_back(why);
  if (token_.is_running_out() && way_back_.exists()) {
    keeps_healthy_ = true;
    return switch_back("the operator's token expires before the probation ends; get a new one from `shoal token`");
  }
  const std::vector<PendingSidecar> pending =
      pending_sidecars(snapshot_.shares, options_.backend, snapshot_.shares.version);
  std::string missing = why_not_ready();
  if (missing.empty() && count_where(tasks_, is_serving_new_task) < count_) missing = "the new tasks get no requests";
  // The old tasks may restart during the probation, which must not end it.
  const bool has_old = way_back_.exists() || count_where(tasks_, is_healthy_old_task) > 0;
  // If a new protection explains why no requests come, stop_old() keeps the old tasks and says so.
  const bool misses_requests = why_keep_old_.empty() && probation_.misses_requests(options_.backend);
  switch (probation_.judge(
      now_,
      {has_old, missing.empty(), pending.empty(), is_in_maintenance(snapshot_.shares, options_.backend),
       clients_stay_behind(snapshot_.shares, options_.backend), !snapshot_.shares.lost.empty(), misses_requests})) {
    case Probation::Verdict::kRunning: return {};
    case Probation::Verdict::kPassed:
      if (const std::vector<std::string> names = probation_.untested(tasks_); has_old && !names.empty())
        tell("note", "no request has tested " + first_few_text(names) + " in the probation");
      return stop_old();
    case Probation::Verdict::kInMaintenance:
      return keep_untested("the maintenance has kept all requests from " + tag(), "After the maintenance");
    case Probation::Verdict::kAllFail:
      // Only the run that has made the switch knows how the old version fared with its own route options.
      if (way_back_.exists() && was_serving_) {
        DeployStep step = switch_back("both versions fail most of their requests");
        leave_in_doubt("both versions fail most of their requests, because of an outage or of its route options");
        return step;
      }
      if (was_serving_) {
        return leave_unfinished("both versions fail most of their requests, because of an outage or of " + tag() +
                                "'s route options");
      }
      return keep_untested(tag() + " fails most of its requests, as the old version did", "Once requests succeed");
    case Probation::Verdict::kNoRequests:
      return keep_untested("no request has reached " + tag() + ", although the old version was busy",
                           "Once requests come", true);
    case Probation::Verdict::kInDoubt: {
      DeployStep step = switch_back(probation_.suspicion());
      if (way_back_.exists()) leave_in_doubt(probation_.suspicion());
      return step;
    }
    case Probation::Verdict::kClientsStay: return move_clients();
    case Probation::Verdict::kOverdue: break;
  }
  if (!pending.empty()) return leave_unfinished("a sidecar has not switched (" + to_text(pending[0]) + ")");
  if (!probation_.unseen().empty())
    return leave_unfinished("a HAProxy of the sidecar " + probation_.unseen() + " does not answer");
  return switch_back(missing);
}

/// The clients would have to move anyway when the old tasks stop. If they move now, they can still be moved back.
DeployStep Deployment::move_clients() {
  if (options_.keeps_old) {
    return keep_untested("sticky clients have kept " + tag() + " from being tested",
                         "After `shoal share " + options_.backend + " " + tag() + " 100% --move-clients`");
  }
  if (std::exchange(has_moved_clients_, true)) return leave_unfinished("the sticky clients could not be moved");
  tell("switch", "moving the sticky clients to " + tag() + ", because too few requests have tested it");
  probation_.repeat();
  enter(Phase::kSwitching);
  DeployStep step{DeployStep::Kind::kSetShares};
  step.shares.shares.push_back({options_.tag.tag, options_.tag.value, share::kWhole});
  step.shares.moves_clients = true;
  return step;
}

DeployStep Deployment::switch_back(const std::string& why) {
  const bool has_old = count_where(tasks_, is_healthy_old_task) > 0;
  if (!way_back_.exists()) {
    return leave_unfinished(has_old ? why + "; " + rollback_command() + " returns to the old version" : why);
  }
  // Without a healthy old task, the new tasks must keep running, because they serve until an old one is back.
  keeps_healthy_ = keeps_healthy_ || !has_old;
  static_cast<void>(fail(why));
  enter(Phase::kSwitchingBack);
  tell("rollback", "switching back to the old version");
  return {DeployStep::Kind::kSetShares, way_back_.shares()};
}

/// A switch back fails if the only sidecar is restarting. Nothing else would make it later, so it is repeated.
DeployStep Deployment::after_switch_back() {
  const bool is_due = step_error_.code != 0 && (has_amount(share::kWhole) || snapshot_.shares.sidecars.empty());
  if (!is_due) {
    probation_.on_return(now_);
    const RequestWatch::Fate fate = probation_.fate_of_old(now_);
    if (fate == RequestWatch::Fate::kUnknown) return {};
    if (fate == RequestWatch::Fate::kFailsToo) leave_in_doubt(probation_.casualty() + ", but so does the old version");
    return stop_new();
  }
  if (now_ - entered_at_ >= kSwitchBackPatience) {
    return finish(kExitFailed, "unfinished",
                  end_.message + "; no sidecar has taken the switch back, so " + tag() +
                      " keeps its requests until you run " + rollback_command());
  }
  const auto answers = [](const admin::SidecarShares& sidecar) { return sidecar.error.empty(); };
  const auto& sidecars = snapshot_.shares.sidecars;
  if (!has_held(std::any_of(sidecars.begin(), sidecars.end(), answers), retry_pause_)) return {};
  retry_pause_ = std::min<Duration>(2 * retry_pause_ + 250ms, 10s);
  held_ = {};
  step_error_ = {};
  return {DeployStep::Kind::kSetShares, way_back_.shares()};
}

void Deployment::leave_in_doubt(const std::string& why) {
  end_ = {kExitTemporary, "unfinished",
          tag() + " has not shown that it works: " + why + "; the same command tries again"};
}

// ---- Stopping the old version

DeployStep Deployment::stop_old() {
  enter(Phase::kStoppingOld);
  has_verdict_ = true;
  if (!options_.keeps_old && !why_keep_old_.empty() && count_where(tasks_, is_healthy_old_task) > 0) {
    tell("note", "the old tasks keep running, because " + why_keep_old_ +
                     "; if it is meant to, repeat this command to stop them; " + rollback_command() +
                     " returns to them");
  } else if (!options_.keeps_old) {
    for (std::string& note : old_.choose(tasks_)) tell("note", std::move(note));
  }
  // A first version has no probation, and is still starting. Its routes are conditional until it has passed.
  const share::DeploymentRecord record(memory_of(snapshot_.shares).deployment);
  const bool is_open = record.is_unjudged(options_.tag) || record.is_starting(options_.tag);
  const DeployMark mark = is_open ? DeployMark::kPassed : DeployMark::kNone;
  if (old_.chosen().empty()) return mark == DeployMark::kNone ? after_stop() : DeployStep{.mark = mark};
  if (const std::string unreached = unreached_text(snapshot_.shares); !unreached.empty()) {
    return leave_unfinished("a HAProxy may still need the old tasks (" + unreached + ")");
  }
  tell("stop", "stopping the old tasks: " + first_few_text(old_.chosen()));
  return {.kind = DeployStep::Kind::kStopTasks, .tasks = old_.chosen(), .mark = mark};
}

/// The old tasks are the only way back, so they stay, and the record says that the version has still to be judged.
/// The new version is not at fault, so the deployment succeeds. It must not with --keep-old, because the caller then
/// takes a success as leave to stop the old tasks, nor if the version `is_suspect` of keeping the requests away.
DeployStep Deployment::keep_untested(const std::string& cause, const std::string& when, bool is_suspect) {
  const std::string again = when + ", run this command again to judge the new tasks";
  if (options_.keeps_old)
    return finish(kExitTemporary, "unfinished", cause + ", so keep both versions running. " + again);
  const std::string note = cause + ", so the old tasks stand by. " + again + " and stop the old ones; " +
                           rollback_command() + " returns to the old version";
  if (is_suspect) return finish(kExitTemporary, "unfinished", note);
  tell("note", note);
  return finish(0, "done", "deployed " + tag() + " on " + tasks_text(count_where(tasks_, is_serving_new_task)));
}

DeployStep Deployment::after_stop() {
  if (step_error_.code != 0) {
    return finish(step_error_.code, "unfinished",
                  tag() + " is deployed, but not all old tasks have stopped: " + step_error_.message);
  }
  const bool has_stopped = !old_.chosen().empty();
  if (const std::string why = probation_.casualty(); !why.empty() && has_stopped) {
    return finish(kExitFailed, "failed", tag() + " was deployed and the old tasks have stopped, but " + why);
  }
  const std::vector<std::string> restarted = watch_ ? old_.restarted(tasks_, *watch_) : std::vector<std::string>();
  if (has_stopped && restarted.empty() && !has_held(true, StartWatch::kJoinTime)) return {};
  if (options_.keeps_old && count_where(tasks_, is_healthy_old_task) > 0) {
    if (!why_keep_old_.empty()) {
      return finish(kExitTemporary, "unfinished",
                    why_keep_old_ + ", so keep both versions running. If it is meant to, repeat this command; " +
                        rollback_command() + " returns to the old version");
    }
    tell("note", "the old tasks stand by; " + rollback_command() + " returns to them");
  } else if (!restarted.empty()) {
    tell("note", "old tasks were started again and stand by (" + first_few_text(restarted) +
                     "); stop them in their service manager");
  }
  const std::string where = " on " + tasks_text(count_where(tasks_, is_serving_new_task));
  if (was_serving_ && !has_run_command_ && !options_.command.empty()) {
    return finish(0, "done", "an earlier run has deployed " + tag() + where);
  }
  return finish(0, "done", "deployed " + tag() + where);
}

// ---- `shoal deploy --rollback`

DeployStep Deployment::roll_back() {
  const Result<share::Rule> change = plan_rollback(snapshot_, options_.backend);
  const auto is_starting = [](const DeployTask& task) {
    return task.is_active() && !task.is_healthy && task.failure.empty() && task.refusal.empty();
  };
  if (!change.ok() && count_where(tasks_, is_starting) > 0 && !has_held(true, kRollbackPatience)) return {};
  if (!change.ok()) return refuse(change.error().message);
  staged_ = change.value();
  staged_.moves_clients = !options_.keeps_clients;
  enter(Phase::kRollingBack);
  return {DeployStep::Kind::kSetShares, staged_};
}

DeployStep Deployment::after_rollback() {
  if (step_error_.code != 0) return finish(step_error_.code, "unfinished", step_error_.message);
  const share::Share& version = staged_.shares[staged_.shares.size() - 1];
  const std::string bad = share::tag_text(version);
  for (std::string& warning : share_warnings(snapshot_.shares)) tell("rollback", std::move(warning));
  for (const std::string& other : other_backends_of(snapshot_, options_.backend, version)) {
    tell("note", "the rolled-back tasks still get requests in the backend " + other + ", until you stop them");
  }
  tell("note", "`shoal drain --backend " + options_.backend + " --tag " + bad +
                   " --stop` stops the rolled-back tasks; if they have a systemd unit, disable and stop that instead");
  return finish(0, "done", "rolled back " + bad);
}

// ---- Handling failures

DeployStep Deployment::fail(const std::string& why) {
  tell("failure", why);
  has_verdict_ = true;
  end_ = {kExitFailed, "failed", tag() + " was not deployed: " + why};
  enter(Phase::kFailing);
  return {};
}

/// Stops the new tasks after a failure. Otherwise the next attempt would count them as already started, and would not
/// run the user's command.
DeployStep Deployment::stop_new() {
  enter(Phase::kStoppingNew);
  // Healthy tasks that were merely too few stay on standby, and the same command can go on with them.
  const auto is_kept = [](const DeployTask& task) { return task.is_new() && task.is_healthy; };
  is_rejecting_ = has_amount(0) && !(keeps_healthy_ && count_where(tasks_, is_kept) > 0);
  // A HAProxy that has missed the switch back has no other servers in rotation.
  if (const std::string unreached = unreached_text(snapshot_.shares);
      !unreached.empty() && way_back_.may_have_switched()) {
    end_.message += "; the new tasks keep running, because a HAProxy may still use them (" + unreached + ")";
    return {.mark = rejection()};
  }
  DeployStep step{DeployStep::Kind::kStopTasks};
  end_.ends_command = true;
  for (const DeployTask& task : tasks_) {
    if (!task.is_new() || options_.command.empty()) continue;
    const bool is_newcomer = watch_ && watch_->is_newcomer(task);
    if (!is_newcomer && !has_amount(0)) continue;
    if (task.is_healthy && (task.gets_requests || keeps_healthy_)) {
      end_.ends_command = end_.ends_command && !is_newcomer;
    } else {
      step.tasks.push_back(task.name);
    }
  }
  step.mark = rejection();
  if (step.tasks.empty()) {
    step.kind = DeployStep::Kind::kWait;
    return step;
  }
  tell("stop", "stopping the new tasks: " + first_few_text(step.tasks));
  return step;
}

/// After a failure, removes the rule entry with which stage() gave the old version 100% of the requests. The entry
/// stays if it is keeping requests away from a wrongly tagged task, or makes them wait for the old version's restart.
/// The new version stays at 0%, because a service manager may restart its tasks. A failed first version leaves no rule
/// behind.
DeployStep Deployment::unpin() {
  enter(Phase::kEnded);
  const bool is_needless = is_first_ && count_where(tasks_, is_serving_new_task) == 0;
  const bool is_pinned = (staged_.shares.size() == 2 || is_needless) && rule_.has_whole_of(staged_) && !is_overtaken();
  const bool is_awaited = way_back_.exists() && count_where(tasks_, is_healthy_old_task) == 0;
  if (!is_pinned || is_awaited ||
      count_where(tasks_, [](const DeployTask& task) { return task.is_old() && !task.has_share; }) > 0) {
    return {DeployStep::Kind::kEnd};
  }
  DeployStep step{.kind = DeployStep::Kind::kClearShare, .mark = rejection(), .is_first = is_first_};
  step.shares.shares.push_back(staged_.shares[0]);
  return step;
}

DeployStep Deployment::refuse(const std::string& why) {
  return finish(kExitFailed, "refused", "nothing was changed: " + why);
}

DeployStep Deployment::give_way() {
  has_verdict_ = true;
  return finish(kExitFailed, "replaced",
                "another command has " + (rule_.empty() ? "cleared the rule" : "set the rule " + to_text(rule_)) +
                    ", so the deployment of " + tag() + " ends here; no task was stopped");
}

DeployStep Deployment::leave_unfinished(const std::string& why, int exit_code) {
  const bool is_signal = exit_code > 128;
  return finish(exit_code, is_signal ? "interrupted" : "unfinished",
                why + "; no task was stopped, and the same command resumes the deployment");
}

DeployStep Deployment::finish(int exit_code, std::string_view result, std::string message) {
  end_ = {exit_code, result, std::move(message)};
  enter(Phase::kEnded);
  return {DeployStep::Kind::kEnd};
}

// ---- Helpers

void Deployment::enter(Phase phase) {
  phase_ = phase;
  entered_at_ = now_;
  held_ = {};
  step_error_ = {};
}

void Deployment::tell(std::string_view event, std::string message) {
  told_at_ = now_;
  news_.push_back({event, std::move(message)});
}

bool Deployment::has_amount(std::uint16_t amount) const {
  const share::Share* const own = rule_.find(options_.tag);
  return own != nullptr && own->amount == amount;
}

}  // namespace shoal::cli
