#include "sidecar/rotation/stand_ins.h"

#include "sidecar/rotation/share_progress.h"
#include "sidecar/table/former_servers.h"

namespace shoal::sidecar {
namespace {

bool can_stand_in(const Candidate& server) {
  return server.group.side == share::kOthers && passes_limits(server) && server.can_serve() &&
         server.suspicion <= Suspicion::kSlight && server.health < Health::kEjected;
}

}  // namespace

BackendRule* StandIns::rule_of(std::span<const std::uint32_t> rows) const {
  if (rows.empty() || table_[rows[0]].backend_number == ServerTable::kBackendsMax) return nullptr;
  return rules_.find(table_[rows[0]].backend.view());
}

void StandIns::prepare(std::span<const std::uint32_t> rows, std::span<Candidate> servers) const {
  const BackendRule* const rule = rule_of(rows);
  if (rule == nullptr) return;
  const share::RuleMemory& memory = rule->census.memory();
  share::VersionId first = 0;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const TaskRecord* const task = present_or_moved_task(table_[rows[i]], registry_);
    if (task == nullptr || task->version == 0 || rule->rule.wanted(task->group.side) > 0) continue;
    servers[i].has_stood_in = memory.has_stood_in(task->version);
    const bool is_better = task->version == memory.previous || (task->version == memory.earlier && first == 0);
    if (is_better && can_stand_in(servers[i])) first = task->version;
  }
  if (first == 0) return;
  // All versions that the rule does not name share the side kOthers. The side kUndecided has 0% too, and is the next
  // one on which a backend falls back (tiers.h).
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const TaskRecord* const task = present_or_moved_task(table_[rows[i]], registry_);
    if (task != nullptr && task->version != first && servers[i].group.side == share::kOthers)
      servers[i].group.side = share::kUndecided;
  }
}

void StandIns::on_decided(std::span<const std::uint32_t> rows, std::span<const Candidate> servers,
                          std::span<const Decision> decisions, Reporter& report) {
  BackendRule* const rule = rule_of(rows);
  if (rule == nullptr) return;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const Server& server = table_[rows[i]];
    if (decisions[i].weight == 0 || decisions[i].is_deferred || decisions[i].mark != Mark::kNone) continue;
    const TaskRecord* const task = task_of(server, registry_);
    if (task == nullptr || task->version == 0 || task->group.side == share::kUndecided) continue;
    // A version that has served since before the rule was set is no stand-in, and keeps its clients.
    const bool serves_on = servers[i].present_weight > 0 && rule->history.sides[task->group.side].knows_size;
    if (rule->rule.wanted(task->group.side) > 0 || serves_on || !catalog_.adds_in_drain(server.backend.view()))
      continue;
    if (!rules_.add_stand_in(*rule, task->version)) continue;
    log_side(EventKind::kCensusTaken, server.backend, rule->rule, share::kOthers, report);
    report.file_changed();
  }
}

}  // namespace shoal::sidecar
