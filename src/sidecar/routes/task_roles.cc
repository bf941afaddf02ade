#include "sidecar/routes/task_roles.h"

#include "base/words.h"
#include "share/deployment_record.h"
#include "sidecar/tasks/shared_failure.h"

namespace shoal::sidecar {
namespace {

/// Returns true if the task's server passes the test in any HAProxy.
bool has_server_that(const Core& core, const TaskRecord& record, bool (*passes)(const Server&)) {
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    const Server* const server = core.instance(proxy).find(record);
    if (server != nullptr && passes(*server)) return true;
  }
  return false;
}

bool is_meant_to_serve(const Server& server) {
  const Decision& decision = server.decision();
  return decision.awaits_protection || (decision.weight > 0 && !decision.is_idle_backup);
}

bool serves_in_good_health(const Server& server) {
  return server.decision().rank == Rank::kHealthy && server.decision().weight > 0 && server.was_in_rotation();
}

bool is_about_to_open(const Server& server) { return is_meant_to_serve(server) && !server.was_in_rotation(); }

/// Returns true if the server is known to be unable to take requests. A server that is merely not in rotation yet, as
/// when its task has just changed its port, does not count.
bool is_down_or_marked(const Server& server) {
  const Decision& decision = server.decision();
  // The server of a killed task refuses connections, and is taken out long before gossip reports the task as failed.
  const bool is_dead = decision.rank == Rank::kOutside && decision.hold == Hold::kReleased;
  return is_dead || decision.rank == Rank::kSilent || decision.rank == Rank::kSuspectDown ||
         decision.rank == Rank::kMissing || decision.mark != Mark::kNone || server.has_failed_check();
}

/// Returns the side whose route options apply. That is the side that gets the rest of the requests or, if the shares
/// leave no rest, the largest share.
share::Side main_side_of(const share::Rule& rule) {
  const share::Share* const whole = rule.whole();
  share::Side main = whole == nullptr ? share::kOthers : rule.position_of(*whole);
  if (rule.wanted(main) > 0) return main;
  for (const share::Share& each : rule.shares) {
    if (rule.wanted(rule.position_of(each)) > rule.wanted(main)) main = rule.position_of(each);
  }
  return main;
}

}  // namespace

void TaskRoles::survey() {
  occupied_.clear();
  opening_.clear();
  served_.clear();
  for (std::uint32_t id = 0; id < core_.registry().size(); ++id) {
    const TaskRecord& record = core_.registry()[id];
    if (!record.has_server() || record.announcement->role.is_backup) continue;
    const std::string_view backend = record.announcement->pool.view();
    const BackendRule* const rule = core_.shares().find(backend);
    if (rule == nullptr || rule->rule.wanted(record.group.side) == 0 || served_.contains(backend)) continue;
    if (has_server_that(core_, record, &serves_in_good_health)) served_.emplace(backend);
    const bool is_ready = worker_state_of(core_.registry(), record) == WorkerState::kReady;
    if (!is_ready || has_server_that(core_, record, &is_down_or_marked)) continue;
    occupied_.emplace(backend);
    if (record.is_withheld || has_server_that(core_, record, &is_about_to_open)) opening_.emplace(backend);
  }
}

route::Role TaskRoles::role_of(const TaskRecord& record, const BackendRule& rule) const {
  const share::Side side = record.group.side;
  if (rule.rule.wanted(side) > 0) return route::Role::kChosen;
  // HAProxy turns to a backup by itself, so one that the rule does not name needs its protection at all times.
  if (record.announcement->role.is_backup && side == share::kOthers) return route::Role::kStandIn;
  if (has_server_that(core_, record, &is_meant_to_serve)) {
    if (rule.is_new_version(record)) return route::Role::kSuccessor;
    // A protection applies to the whole route. It must not turn away the clients of a chosen task that still works.
    // The protection of a rolled-back version may be its very fault, so mere errors of the chosen task do not call it
    // in. But a server that is still open stays so until the chosen one has opened, or the backend would be empty.
    const bool hands_over = !record.is_withheld && opening_.contains(rule.backend.view());
    const bool yields = rule.is_rolled_back(side) && occupied_.contains(rule.backend.view()) && !hands_over;
    if (!served_.contains(rule.backend.view()) && !yields) return route::Role::kStandIn;
  }
  return rule.is_rolled_back(side) ? route::Role::kRolledBack : route::Role::kStandby;
}

void TaskRoles::assign(const TaskRecord& record, const route::Task* before, route::Task& task) const {
  const BackendRule* const rule = core_.shares().find(task.backend);
  if (core_.shares().is_awaited()) {
    const bool is_known = before != nullptr && before->backend == task.backend;
    task.role = is_known ? before->role : route::Role::kUndecided;
    task.version = is_known ? before->version : "";
    task.revision = is_known ? before->revision : 0;
    task.is_canary = is_known && before->is_canary;
    return;
  }
  task.role = rule == nullptr ? route::Role::kChosen : role_of(record, *rule);
  task.revision = rule == nullptr ? 0 : rule->version;
  task.is_canary =
      rule != nullptr && task.role == route::Role::kChosen && record.group.side != main_side_of(rule->rule);
  task.version.clear();
  if (rule == nullptr) return;
  const bool is_named = record.group.side < rule->rule.shares.size();
  const std::string_view tag = rule->rule.version_tag();
  task.version = is_named ? share::tag_text(rule->rule.shares[record.group.side])
                          : std::string(tag).append("=").append(core_.shares().tag_of(record, tag));
}

std::uint64_t TaskRoles::revision_of(std::string_view backend) const {
  if (const BackendRule* const rule = core_.shares().find(backend)) return rule->version;
  return of_cleared_rule_ ? of_cleared_rule_(backend) : 0;
}

route::Choice TaskRoles::choice_of(std::string_view backend, const route::Choice::Versions& versions) const {
  const BackendRule* const found = core_.shares().find(backend);
  route::Choice out{revision_of(backend), found != nullptr};
  if (found == nullptr) return out;
  const share::Rule& rule = found->rule;
  for (const std::string& version : versions) {
    std::string_view value = version;
    const std::string_view tag = take_until(value, '=');
    const share::Side side = rule.side_of([&](std::string_view name) { return name == tag ? value : ""; });
    if (!version.empty() && rule.wanted(side) > 0) out.chosen.insert(version);
  }
  const share::DeploymentRecord deployment(found->census.memory().deployment);
  for (const share::Share& each : rule.shares) {
    const share::Side side = rule.position_of(each);
    if (deployment.is_starting(each)) out.starting.insert(share::tag_text(each));
    if (rule.wanted(side) > 0 && side != main_side_of(rule)) out.canaries.insert(share::tag_text(each));
    if (found->is_rolled_back(side)) out.rolled_back.insert(share::tag_text(each));
  }
  const share::Share& last = rule.shares[rule.shares.size() - 1];
  if (last.amount == 0) out.set_to_zero = share::tag_text(last);
  return out;
}

}  // namespace shoal::sidecar
