#include "sidecar/rotation/planned_pauses.h"

#include "sidecar/policy/rule_census.h"
#include "sidecar/rotation/share_progress.h"
#include "sidecar/table/former_servers.h"

namespace shoal::sidecar {
namespace {

// A task's tags change without any event for its backend, so a wait is reconsidered at this interval.
constexpr Duration kPauseLookGap = 200ms;
// A stop still counts for this long after the task has gone, in case no decision was made in between.
constexpr Duration kStopCountsFor = 1500ms;

bool takes_requests(const Candidate& server) { return passes_limits(server) && server.can_serve(); }

/// Returns true if the task has asked for no more requests. Its server may stay in rotation for lack of others.
bool has_stepped_aside(const Candidate& server) {
  return server.suspicion == Suspicion::kUnready || server.cause == Cause::kKeyGone;
}

/// Returns the main version while a canary has a share, and otherwise the version that served last, or 0.
share::VersionId fallback_version(const BackendRule& rule) {
  const share::Share* const whole = rule.rule.whole();
  const bool has_canary = whole != nullptr && rule.rule.wanted(rule.rule.position_of(*whole)) < share::kWhole;
  return has_canary ? id_of_share(*whole) : rule.census.memory().previous;
}

}  // namespace

/// Returns null also for a task that is known only from the state file, because it may have ended long ago.
const TaskRecord* PlannedPauses::live_task_of(std::uint32_t row) const {
  const TaskRecord* task = task_of(table_[row], registry_);
  if (task == nullptr && table_[row].decision().cause == Cause::kMoved) task = moved_task_of(table_[row], registry_);
  return task == nullptr || task->is_remembered() ? nullptr : task;
}

/// Returns true if the task is ready, and its server waits only for a test connection or for its first health check.
bool PlannedPauses::is_about_to_serve(const Server& server, const Candidate& candidate) const {
  const TaskRecord* const task = task_of(server, registry_);
  if (task == nullptr || !passes_limits(candidate) || candidate.is_suspect()) return false;
  if (server.retry.is_refused() || task->reachability.was_unreachable()) return false;
  return candidate.health == Health::kGood || (server.check.is_awaited() && server.check.result().empty());
}

/// Handles a task that has joined the cluster, but has announced no server since it started.
void PlannedPauses::add_new_task(const BackendRule& rule, share::VersionId version, const TaskRecord& task,
                                 PauseSigns& signs) const {
  const TagSource* const tags = rules_.tag_source();
  if (tags == nullptr) return;
  const bool is_default = rule.backend == options_.registry.default_pool;
  const Prospect prospect = tags->prospect_of(task, rule.backend.view(), is_default);
  if (prospect == Prospect::kNone) return;
  const auto value_of = [&](std::string_view name) { return rules_.tag_of(task, name); };
  const share::Side side = rule.rule.side_of(value_of);
  // An orchestrator may stop the chosen version before it starts a new one, which will then take over (vacancies.h).
  const std::string_view tag = rule.rule.version_tag();
  const share::VersionId own = share::version_id(tag, value_of(tag));
  const bool is_successor = side == share::kOthers && rule.census.memory().is_new(own);
  if (version != 0 ? own != version : rule.rule.wanted(side) == 0 && !is_successor) return;
  if (prospect == Prospect::kFailing) signs.is_failing = true;
  if (prospect == Prospect::kStarting) signs.starting_since = earlier(signs.starting_since, task.peer.alive_since);
}

/// Handles a task of an awaited version that has announced its server.
void PlannedPauses::add_known_task(Instant now, const TaskRecord& task, PauseSigns& signs) const {
  if (task.wish != announce::Wish::kNone) {
    signs.is_held_out = signs.is_held_out || task.is_present();
    return;
  }
  const bool is_recent = task.is_present() || now - task.membership.gone_since() < kStopCountsFor;
  if (task.is_expected_back()) {
    signs.is_returning = true;
  } else if (task.by_key) {
    // A stopping task deletes its key. A drained task keeps the key if its format can say "draining". A task whose
    // worker has crashed raises a flag.
    const bool has_left = !task.is_present() && (task.departs() || task.is_withdrawn) && !task.has_failing_flag;
    signs.is_stopping = signs.is_stopping || (is_recent && has_left);
    signs.is_failing = signs.is_failing || (is_recent && task.has_failing_flag);
    signs.is_unexplained = signs.is_unexplained || (is_recent && !task.crashes.has_died);
  } else if (task.stopped_at != kNever) {
    signs.is_stopping = signs.is_stopping || is_recent;
  } else if (task.is_present() && !task.announcement.has_departed() && (task.is_unready() || task.departs())) {
    signs.is_failing = true;
    signs.is_unexplained = signs.is_unexplained || !task.departs();
  }
}

PauseSigns PlannedPauses::read_signs(Instant now, const BackendRule& rule, share::VersionId version,
                                     std::span<const std::uint32_t> rows, std::span<const Candidate> servers) const {
  PauseSigns signs;
  // A task that is away has no row after HAProxy has reloaded, so search all tasks.
  for (std::uint32_t i = 0; i < registry_.size(); ++i) {
    const TaskRecord& task = registry_[i];
    if (!task.used || task.is_remembered()) continue;
    if (registry_.is_new_start(task)) {
      add_new_task(rule, version, task, signs);
    } else if (task.has_server() && task.announcement->pool == rule.backend && !task.announcement->role.is_backup &&
               (version != 0 ? task.version == version
                             : rule.rule.wanted(task.group.side) > 0 || rule.is_new_version(task))) {
      add_known_task(now, task, signs);
    }
  }
  const TagSource* const tags = rules_.tag_source();
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const TaskRecord* const task = live_task_of(rows[i]);
    if (task == nullptr || table_[rows[i]].is_backup()) continue;
    if (version != 0 ? task->version != version : rule.rule.wanted(servers[i].group.side) == 0) continue;
    signs.is_held_out = signs.is_held_out || servers[i].mark != Mark::kNone;
    if (is_about_to_serve(table_[rows[i]], servers[i])) signs.starting_since = earlier(signs.starting_since, now);
    if (task->is_unready() && takes_requests(servers[i]) && tags != nullptr && tags->has_healthy_worker(*task))
      signs.serves_unready = true;
  }
  return signs;
}

/// Follows the fallback as if it were the chosen version. Returns true if it is in a planned pause, and no other chosen
/// version is left to serve.
bool PlannedPauses::awaits_fallback(Instant now, const BackendRule& rule, const Tiers& tiers, Duration hold,
                                    std::span<const std::uint32_t> rows, std::span<const Candidate> servers) {
  Fallback& fallback = fallbacks_[table_[rows[0]].backend_number];
  // If the previous version is restarting when a rollback returns to it, requests keep waiting for it. A version that
  // the rule does not name may have been stopped for good, so requests wait for it only if a task is starting.
  const share::Side side = side_of_version(rule.rule, fallback.version);
  const bool goes_on =
      fallback.is_paused && rule.rule.wanted(side) > 0 && (side != share::kOthers || fallback.has_started);
  const share::VersionId version = goes_on ? fallback.version : fallback_version(rule);
  if (version != fallback.version || hold == Duration{}) fallback = {.pause = {}, .version = version};
  if (version == 0 || hold == Duration{}) return false;
  PauseServers found;
  bool has_chosen = false;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const Candidate& server = servers[i];
    const TaskRecord* const task = live_task_of(rows[i]);
    if (task == nullptr || server.weight == 0 || !takes_requests(server) || table_[rows[i]].is_backup()) continue;
    const Tier tier = tiers.of(server);
    if (task->version == version) {
      if (tier != Tier::kRolledBack && !has_stepped_aside(server)) found.chosen_can_serve = found.chosen_serves = true;
      continue;
    }
    // A chosen version may yet be rolled back, and counts as such.
    const bool is_standby = tier != Tier::kChosen && tier != Tier::kRolledBack;
    (is_standby ? found.has_standby : found.has_rolled_back) = true;
    found.other_serves = found.other_serves || (is_standby && server.present_weight > 0);
    found.uses_keys = found.uses_keys || task->by_key;
    // Requests cannot wait while an unready server takes them, so a healthy older version is better then.
    const bool serves_unready = has_stepped_aside(server) && server.probe == Probe::kAccepts;
    has_chosen = has_chosen || (tier == Tier::kChosen && (!server.is_suspect() || serves_unready));
  }
  if (!fallback.is_followed && !found.chosen_can_serve) return false;
  const bool needs_signs = fallback.pause.needs_signs(found);
  const PauseSigns signs = needs_signs ? read_signs(now, rule, version, rows, servers) : PauseSigns{};
  fallback.is_paused = fallback.pause.update(now, found, signs, hold);
  fallback.has_started = fallback.is_paused && (fallback.has_started || signs.starting_since != kNever);
  fallback.is_followed = found.chosen_can_serve || fallback.is_paused;
  if (fallback.is_paused) schedule_.plan_all_at(now + kPauseLookGap);
  return fallback.is_paused && !has_chosen;
}

bool PlannedPauses::update(Instant now, const BackendPolicy& policy, std::span<const std::uint32_t> rows,
                           std::span<const Candidate> servers, Reporter& report) {
  const std::uint32_t backend = table_[rows[0]].backend_number;
  const haproxy::BackendName& name = table_.backend_name(backend);
  const BackendRule& rule = *rules_.find(name.view());
  const Tiers tiers(policy);
  PauseServers found;
  // Requests do not wait while HAProxy has any server for them, and the order of precedence applies as usual.
  bool has_other_server = policy.has_static_server;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const Candidate& server = servers[i];
    const TaskRecord* const task = live_task_of(rows[i]);
    if (task == nullptr || server.weight == 0 || !takes_requests(server)) continue;
    const Tier tier = tiers.of(server);
    if (table_[rows[i]].is_backup() && tier != Tier::kRolledBack) {
      has_other_server = true;
    } else if (tier != Tier::kChosen) {
      (tier == Tier::kRolledBack ? found.has_rolled_back : found.has_standby) = true;
      found.other_serves = found.other_serves || server.present_weight > 0;
      found.uses_keys = found.uses_keys || task->by_key;
    } else if (!has_stepped_aside(server)) {
      found.chosen_can_serve = true;
      found.chosen_serves = found.chosen_serves || server.position == Position::kServing;
    }
  }
  const Duration hold = has_hold_ && !has_other_server ? catalog_.options().config(name.view()).hold : Duration{};
  Pause& pause = pauses_[backend];
  const bool needs_signs = hold > Duration{} && pause.needs_signs(found);
  const PauseSigns signs = needs_signs ? read_signs(now, rule, 0, rows, servers) : PauseSigns{};
  const bool awaits_chosen = pause.update(now, found, signs, hold);
  const bool has_stand_in = found.has_standby || found.has_rolled_back;
  const bool waits = (awaits_fallback(now, rule, tiers, hold, rows, servers) && has_stand_in) || awaits_chosen;
  if (waits && !waiting_.contains(backend))
    log_side(EventKind::kChosenAwaited, name, rule.rule, share::kOthers, report);
  waits ? waiting_.insert(backend) : waiting_.erase(backend);
  if (waits) schedule_.plan_all_at(now + kPauseLookGap);
  return waits;
}

void PlannedPauses::give_up(std::uint32_t backend) {
  pauses_[backend].give_up();
  fallbacks_[backend].pause.give_up();
  waiting_.erase(backend);
  schedule_.plan_all();
}

void PlannedPauses::forget(std::uint32_t backend) {
  pauses_[backend] = {};
  fallbacks_[backend] = {};
  waiting_.erase(backend);
}

}  // namespace shoal::sidecar
