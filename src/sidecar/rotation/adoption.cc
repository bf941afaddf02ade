#include "sidecar/rotation/adoption.h"

#include <algorithm>
#include <utility>
#include "base/pattern.h"

namespace shoal::sidecar {

std::uint32_t Adoption::on_row(const haproxy::ServerRow& row, Reporter& report) {
  const auto backend = haproxy::BackendName::parse(row.backend);
  const auto name = haproxy::ServerName::parse(row.server);
  if (!backend || !name) return ServerTable::kNone;
  std::uint32_t index = table_.find(backend->view(), name->view());
  if (index == ServerTable::kNone) {
    const std::uint32_t record = registry_.find_place(backend->view(), row.address);
    if (record == Registry::kNone) return ServerTable::kNone;
    const auto names_it = [&](const NamePattern& pattern) { return fits_pattern(pattern, row.server); };
    if (std::none_of(options_.adopt.begin(), options_.adopt.end(), names_it)) {
      const bool gets_requests = (row.admin & ~haproxy::kAdminConfigured) == 0 && row.weight > 0;
      if (gets_requests) note_stranger({*backend, *name, registry_[record].node}, registry_[record], report);
      return ServerTable::kNone;
    }
    index = table_.find_or_add(*backend, *name);
    if (index == ServerTable::kNone) return ServerTable::kNone;
    table_[index].adoption.stage_ = Foreign::kStands;
  }
  has_adopted_ = true;
  return index;
}

void Adoption::note_stranger(const Stranger& seen, const TaskRecord& task, Reporter& report) {
  const auto is_it = [&](const Stranger& known) { return known.pool == seen.pool && known.server == seen.server; };
  if (Stranger* const known = std::find_if(strangers_.begin(), strangers_.end(), is_it); known != strangers_.end()) {
    *known = seen;
  } else if (!strangers_.full()) {
    strangers_.push_back(seen);
    if (Event* const event = report.log(EventKind::kForeignServer, task)) event->server = seen.server;
  }
}

void Adoption::end_table() {
  for (std::size_t i = strangers_.size(); i-- > 0;) {
    if (!std::exchange(strangers_[i].is_listed, false)) strangers_.swap_erase(i);
  }
}

/// Returns true if `server`, which shoal did not add, can safely be removed: either shoal's own server for the task has
/// taken over, or the task is leaving.
bool Adoption::is_replaced(Instant now, const Server& server, const TaskRecord& task) const {
  const Server* const ours = table_.find_server(server.backend.view(), task.server.view());
  const bool serves = ours != nullptr && ours->observed().in_rotation();
  if (ours != nullptr && ours->is_on_standby()) return true;
  if (serves && same_place(ours->observed().address, server.observed().address)) return true;
  if (ours != nullptr) return is_leaving(ours->decision().goal) && !ours->ejection.is_active();
  const Candidate candidate = candidate_of(now, task, registry_.claim_of(task), options_.policy);
  return !candidate.is_suspect() && is_leaving(decide_alone(candidate).goal);
}

void Adoption::update(Instant now, Server& server, Reporter& report) const {
  const std::uint32_t record = registry_.find_place(server.backend.view(), server.observed().address);
  const TaskRecord* const task = record == Registry::kNone ? nullptr : &registry_[record];
  const auto log = [&](EventKind kind, std::string_view text) {
    Event* const event = report.log(kind, server, text);
    if (event != nullptr && task != nullptr) event->node = task->node;
  };
  if (task != nullptr) report.status_changed(record);
  Foreign& stage = server.adoption.stage_;
  const bool is_out = server.observed().is_taken_out();
  if (is_out && stage == Foreign::kOut) return;
  const bool goes = is_out || (task != nullptr && is_replaced(now, server, *task));
  const Foreign before = std::exchange(stage, goes ? Foreign::kGoes : Foreign::kStands);
  if (goes && before != Foreign::kGoes) log(EventKind::kForeignTaken, {});
  if (is_out && server.retry.last_step() == Step::kDelete && server.retry.refusal() == haproxy::Outcome::kRefused) {
    stage = Foreign::kOut;
    log(EventKind::kForeignKept, server.retry.refusal_text());
  }
}

void Adoption::add_to_status(const TaskRecord& task, announce::Standing& status) const {
  for (std::uint32_t row = 0; has_adopted_ && row < table_.size(); ++row) {
    const Server& server = table_[row];
    const Observed& observed = server.observed();
    if (!server.adoption.is_foreign() || !observed.present) continue;
    if (task.announcement->pool != server.backend.view() || !same_place(observed.address, task.endpoint())) continue;
    status.out = status.out && observed.in_maintenance();
    status.drained = status.drained && observed.in_maintenance() && observed.drained;
    status.in_flight += static_cast<std::uint32_t>(server.drain.in_flight());
  }
}

}  // namespace shoal::sidecar
