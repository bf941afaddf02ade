#include "sim/sidecar_version_checker.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

namespace shoal::test {
namespace {

// The sidecar delays a new or restored backup for up to 3 s, so that the active servers are added first
// (test/sim/laws/README.md).
constexpr Duration kBackupsWaitForActive = 3s;

struct ChosenTasks {
  std::size_t healthy = 0;
  // The sidecar keeps a minimum percentage of the servers in rotation (the removal floor). The checker cannot tell
  // exactly which servers the sidecar counts in the total, so this counts every server that might be included.
  std::size_t floor_total = 0;
  // Counts the unhealthy or ended tasks of the versions that should get traffic. At most this many tasks of a newly
  // deployed version may enter rotation in their place.
  std::size_t vacated = 0;
  std::size_t serving_successors = 0;
  // True if a version that should get traffic has no healthy task. Any number of a new version's tasks may then take
  // over.
  bool has_empty_group = false;
};

ChosenTasks count_chosen(const share::Rule& rule, const BackendView& backend) {
  ChosenTasks count{.floor_total = backend.unclaimed};
  std::array<bool, share::kSidesMax> has_healthy{};
  for (const TaskView& task : backend.tasks) {
    if (task.is_backup()) continue;
    if (task.role->may_succeed() && task.serves_by_choice()) ++count.serving_successors;
    if (!task.role->is_chosen()) continue;
    ++(task.is_healthy ? count.healthy : count.vacated);
    if (task.counts_for_floor) ++count.floor_total;
    if (task.is_healthy) has_healthy[task.role->side] = true;
  }
  for (share::Side side = 0; side < share::kSidesMax; ++side) {
    if (rule.wanted(side) > 0 && !has_healthy[side]) count.has_empty_group = true;
  }
  return count;
}

}  // namespace

void VersionChecker::check(World& world, const BackendView& backend) {
  const ChosenTasks chosen = count_chosen(world.rules().of(backend.pool->name).rule, backend);
  const bool has_enough =
      chosen.healthy > 0 && 100 * chosen.healthy >= chosen.floor_total * world.options().core.policy.removal_floor;
  for (std::size_t version = 0; version < kTaskVersions.size(); ++version) {
    check_version(world, backend, version, has_enough);
  }

  Conditions& conditions = conditions_[backend.key];
  // If tasks of a new version serve when a sidecar starts, it takes each of them for the replacement of a chosen task
  // (docs/reference/releases.md).
  if (std::exchange(conditions.sidecar_started, world.sidecar_started()) != world.sidecar_started()) {
    std::size_t successors = 0;
    std::size_t chosen_tasks = 0;
    for (const TaskView& task : backend.tasks) {
      if (task.gets_requests && task.role->may_succeed()) ++successors;
      if (task.gets_requests && task.role->is_chosen()) ++chosen_tasks;
    }
    conditions.assumed_size = successors > 0 ? chosen_tasks + successors : 0;
  }
  const bool has_surplus = has_enough && !chosen.has_empty_group && chosen.serving_successors > chosen.vacated &&
                           chosen.healthy + chosen.serving_successors > conditions.assumed_size;
  if (conditions.has_surplus_successor.update(has_surplus, backend.rounds)) {
    world.fail("more tasks of a new version get requests than chosen ones have left: " + backend.pool->name);
  }
  check_emptiness(world, backend);
}

void VersionChecker::check_emptiness(World& world, const BackendView& backend) {
  const TaskView* healthy = nullptr;
  for (const TaskView& task : backend.tasks) {
    if (task.is_healthy && (healthy == nullptr || healthy->is_backup())) healthy = &task;
  }
  Conditions& conditions = conditions_[backend.key];
  if (backend.is_served || healthy == nullptr) {
    conditions.empty_since = kNever;
    conditions.is_empty = {};
    return;
  }
  // kBackupsWaitForActive starts to run only when the sidecar is able to change HAProxy.
  const bool is_hindered = backend.rounds.hindered_at == backend.rounds.count;
  conditions.empty_since = is_hindered ? world.now() : earlier(conditions.empty_since, world.now());
  const bool may_wait = healthy->is_backup() && world.now() - conditions.empty_since < kBackupsWaitForActive;
  if (conditions.is_empty.update(!may_wait, backend.rounds)) {
    world.fail("no server gets requests although a task is healthy: " + backend.name_of(*healthy));
  }
}

void VersionChecker::check_version(World& world, const BackendView& backend, std::size_t version, bool has_enough) {
  const VersionRole& role = world.rules().of(backend.pool->name).roles[version];
  VersionConditions& conditions = conditions_[backend.key].versions[version];
  const bool has_alternative = std::any_of(backend.tasks.begin(), backend.tasks.end(), [](const TaskView& task) {
    return task.is_healthy && !task.role->may_be_rolled_back();
  });
  const bool is_needless =
      conditions.is_needless.update(has_enough && !role.is_chosen() && !role.may_succeed(), backend.rounds);
  const bool is_barred = conditions.is_barred.update(has_alternative && role.is_rolled_back, backend.rounds);

  const TaskView* with_clients = nullptr;
  const TaskView* left_idle = nullptr;
  for (const TaskView& task : backend.tasks) {
    if (task.start->kind.version != version) continue;
    if (is_barred && task.serves_by_choice()) {
      return world.fail("a rolled-back version gets requests although another is healthy: " + backend.name_of(task));
    }
    if (task.is_backup()) continue;
    if (is_needless && task.serves_by_choice()) {
      return world.fail("a standby version gets requests beside enough chosen tasks: " + backend.name_of(task));
    }
    const bool is_open = task.server != nullptr && !task.server->in_maintenance() && !task.server->check_down;
    if ((is_needless || is_barred) && role.moves_clients() && is_open && task.is_known) with_clients = &task;
    if (role.is_chosen() && task.is_healthy && !task.gets_requests) left_idle = &task;
  }
  if (conditions.keeps_clients.update(with_clients != nullptr, backend.rounds) && with_clients != nullptr) {
    world.fail("bound clients reach a standby version despite move-clients: " + backend.name_of(*with_clients));
  }
  if (conditions.is_left_idle.update(left_idle != nullptr, backend.rounds) && left_idle != nullptr) {
    world.fail("a healthy task of a chosen version gets no requests: " + backend.name_of(*left_idle));
  }
}

void VersionChecker::on_share_lapses(World& world, const std::string& backend, const share::Rule& next) {
  const RuleInForce& last = world.rules().of(backend);
  bool has_successor = false;
  for (std::size_t which = 0; which < world.starts().size(); ++which) {
    const Start& start = world.starts()[which];
    if (start.pool != backend || start.kind.is_backup || world.told(start.node).start != which) continue;
    const VersionRole& role = last.roles[start.kind.version];
    has_successor = has_successor || role.may_succeed();
    const share::Share* const kept = next.find(version_share(start.kind.version));
    const bool loses_share = role.side != share::kOthers && role.is_chosen() && (kept == nullptr || kept->amount == 0);
    if (loses_share && world.is_good(which) && start.worker_lives) {
      return world.fail("a share lapses although its task is ready: " + start.server);
    }
  }
  if (!has_successor && !last.rule.has_whole_of(next)) {
    world.fail("a share of 100% lapses without a new version: " + backend + " " + share::to_text(last.rule));
  }
}

std::string find_wrong_share(const World& world, const ModelPool& pool) {
  const share::Rule& rule = world.rules().of(pool.name).rule;
  // Static balancing algorithms support only traffic shares of 0% and 100%.
  if (rule.empty() || !pool.takes_dynamic_servers) return "";
  std::vector<std::pair<const ModelServer*, const Start*>> serving;
  std::array<double, share::kSidesMax> own_weights{};
  double weights = 0;
  double shares = 0;
  for (const ModelServer& server : pool.servers) {
    const std::size_t which = world.start_of(server.who());
    if (which == Node::kNoStart || server.is_backup || !server.serves()) continue;
    const Start& start = world.starts()[which];
    const VersionRole& role = world.rules().role_of(start);
    if (!role.is_chosen() || !world.is_wanted(which)) return "";
    serving.emplace_back(&server, &start);
    if (own_weights[role.side] == 0) shares += rule.wanted(role.side);
    own_weights[role.side] += start.weight;
    weights += server.weight;
  }
  for (const auto& [server, start] : serving) {
    const share::Side side = world.rules().role_of(*start).side;
    const double part = rule.wanted(side) / shares * start->weight / own_weights[side];
    // Allow a rounding error of 1 in each server's weight, and the resulting error in the sum of the weights.
    if (std::abs(server->weight - part * weights) <= 1 + part * static_cast<double>(serving.size())) continue;
    return pool.name + "/" + server->name + " does not get its share of " + share::to_text(rule);
  }
  return "";
}

}  // namespace shoal::test
