// Servers that are not shoal's and have a task's address (foreign.h). Those that shoal may take over get a row in the
// server table, and go by the same steps as its own.
#include <utility>

#include "sidecar/proxy.h"

namespace shoal::sidecar {

void Proxy::take_foreign_row(Instant now, const haproxy::ServerRow& row, Outbox& out) {
  const auto pool = haproxy::BackendName::parse(row.backend);
  const auto name = haproxy::ServerName::parse(row.server);
  if (!pool || !name) return;
  std::uint32_t index = table_.find(pool->view(), name->view());
  if (index == ServerTable::kNone) {
    const std::uint32_t fact = registry_.find_place(pool->view(), row.address);
    if (fact == Registry::kNone) return;
    if (!matches_any(row.server, options_.adopt)) {
      const bool gets_requests = (row.admin & ~haproxy::kAdminConfigured) == 0 && row.weight > 0;
      if (!gets_requests) return;
      if (!shared_.strangers.see(static_cast<std::uint8_t>(number_), *pool, *name, registry_[fact].node)) return;
      Server stranger;
      stranger.pool = *pool;
      stranger.name = *name;
      stranger.observed.address = row.address;
      return log_foreign(out, EventKind::kForeignServer, stranger, {});
    }
    index = table_.find_or_add(*pool, *name);
    if (index == ServerTable::kNone) {
      ++shared_.counts.table_full;
      return;
    }
    table_[index].foreign = Foreign::kStands;
  }
  has_foreign_ = true;
  see(now, index, row, out);
}

/// Whether nothing is lost when this server goes.
bool Proxy::is_replaced(Instant now, const Server& server, std::uint32_t fact) const {
  if (fact == Registry::kNone) return false;
  const std::uint32_t row = table_.find(server.pool.view(), registry_[fact].server.view());
  const Server* const ours = row == ServerTable::kNone ? nullptr : &table_[row];
  if (ours != nullptr && ours->observed.in_rotation() && same_place(ours->observed.address, server.observed.address)) {
    return true;
  }
  const Wanted goal = wanted(registry_[fact], options_.policy, now);
  const bool leaves = goal.goal == Goal::kOut || goal.goal == Goal::kDrain || goal.goal == Goal::kAbsent;
  return leaves && (goal.ask == Ask::kNothing || (ours != nullptr && ours->leaving == Leaving::kLetGo));
}

/// With each plan: what is to become of it now.
void Proxy::judge_foreign(Instant now, std::uint32_t index, Outbox& out) {
  Server& server = table_[index];
  const std::uint32_t fact = registry_.find_place(server.pool.view(), server.observed.address);
  if (fact != Registry::kNone) shared_.standing_changed(fact);  // Its requests count for the task's drain.
  const Observed& seen = server.observed;
  const bool is_out = seen.in_maintenance() && seen.weight == 0;
  if (is_out && server.foreign == Foreign::kOut) return;
  const Foreign before = server.foreign;
  server.foreign = is_out || is_replaced(now, server, fact) ? Foreign::kGoes : Foreign::kStands;
  if (server.foreign == Foreign::kGoes && before != Foreign::kGoes) {
    log_foreign(out, EventKind::kForeignTaken, server, {});
  }
  const bool cannot_go = is_out && server.last_step == Step::kDelete && server.refused == haproxy::Outcome::kRefused;
  if (!cannot_go) return;
  server.foreign = Foreign::kOut;
  log_foreign(out, EventKind::kForeignKept, server, server.refusal);
}

void Proxy::log_foreign(Outbox& out, EventKind kind, const Server& server, std::string_view text) {
  const std::size_t before = out.events.size();
  log_event(out, kind, &server, text);
  if (out.events.size() == before) return;
  const std::uint32_t fact = registry_.find_place(server.pool.view(), server.observed.address);
  if (fact != Registry::kNone) out.events[before].node = registry_[fact].node;
}

Wanted Proxy::wanted_foreign(const Server& server) {
  Wanted result;
  if (server.foreign == Foreign::kGoes) result.goal = Goal::kAbsent;
  if (server.foreign == Foreign::kOut) result.goal = Goal::kOut;
  return result;
}

/// HAProxy may send requests to the task by way of these too.
void Proxy::count_foreign(const TaskRecord& fact, announce::Standing& standing) const {
  if (!has_foreign_) return;
  for (std::uint32_t i = 0; i < table_.size(); ++i) {
    const Server& server = table_[i];
    const bool is_there = server.used && server.foreign != Foreign::kNo && server.observed.present;
    if (!is_there || fact.announcement->pool != server.pool.view() ||
        !same_place(server.observed.address, fact.endpoint()))
      continue;
    const bool is_out = server.observed.in_maintenance();
    standing.out = standing.out && is_out;
    standing.drained = standing.drained && is_out && server.observed.drained;
    standing.in_flight += static_cast<std::uint32_t>(server.in_flight);
  }
}

}  // namespace shoal::sidecar
