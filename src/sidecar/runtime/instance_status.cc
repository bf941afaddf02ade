#include "sidecar/runtime/instance_status.h"

#include <algorithm>
#include <utility>

#include "sidecar/table/explain.h"
#include "sidecar/table/former_servers.h"

namespace shoal::sidecar {
namespace {

// HAProxy counts as gone when its socket has had no listener for this long. The gap during a reload is shorter.
constexpr Duration kGoneAfter = 1s;
// The master CLI gets more time, because HAProxy 2.6 closes it while parsing the configuration.
constexpr Duration kMasterGoneAfter = 10s;

}  // namespace

void InstanceStatus::on_session_changed(Reporter& report) {
  has_read_ = false;
  report.all_statuses_changed();
}

void InstanceStatus::on_table_read(Reporter& report) {
  if (!std::exchange(has_read_, true)) report.all_statuses_changed();
}

void InstanceStatus::on_time_passed(Reporter& report) {
  const bool is_gone = visibility() == Visibility::kGone;
  if (std::exchange(was_gone_, is_gone) != is_gone) report.all_statuses_changed();
}

Visibility InstanceStatus::visibility() const {
  if (session_.is_up()) return has_read_ ? Visibility::kRead : Visibility::kConnected;
  const Instant since = session_.nobody_since();
  const Duration gone_after = options_.is_master[number_] ? kMasterGoneAfter : kGoneAfter;
  return since != kNever && shared_.now - since >= gone_after ? Visibility::kGone : Visibility::kSilent;
}

const Server* InstanceStatus::find(const TaskRecord& task) const {
  return table_.find_server(task.announcement->pool, task.server.view());
}

bool InstanceStatus::may_take(const TaskRecord& task) const {
  const std::string_view backend = task.announcement->pool;
  return backends_.may_exist(backend) && (!has_read_ || options_.reads_only || slots_.may_take_servers(backend));
}

bool InstanceStatus::lacks_spare_slot(const Server& server) const {
  return server.slot.exists() && !options_.writes_file && !slots_.has_spare_slot(server.backend_number);
}

announce::ReasonText InstanceStatus::configured_fault() const {
  return visibility() == Visibility::kRead ? backends_.configured_fault() : announce::ReasonText();
}

void InstanceStatus::add_to_status(announce::Standing& status, const TaskRecord& task, std::string_view name,
                                   bool is_current) const {
  const Server* server = name.empty() ? nullptr : table_.find_server(task.announcement->pool, name);
  // For an earlier run of the task, search all rows. We know neither its backend nor whether it was a backup.
  for (std::uint32_t row = 0; !is_current && server == nullptr && row < table_.size(); ++row) {
    std::string_view own = table_[row].name.view();
    if (table_[row].is_backup()) own.remove_suffix(haproxy::kBackupSuffix.size());
    if (table_[row].used && own == name) server = &table_[row];
  }
  const bool is_out_elsewhere = status.out;
  sidecar::add_to_status(status, task, server, is_current, visibility(), registry_.server_prefix(),
                         server != nullptr && is_excused(*server, table_, registry_));
  // If the server is still enabled only to work off the backend's queue, tell its departing task that it is out of
  // rotation. Otherwise the task would try to force itself out by dropping new connections, and the queued requests
  // would fail.
  if (const std::uint64_t left = server != nullptr && has_read_ ? queues_.requests_left(*server) : 0; left > 0) {
    status.out = is_out_elsewhere && task.departs() && !task.by_key;
    status.in_flight += static_cast<std::uint32_t>(left);
  }
  if (is_current && session_.is_up()) adoption_.add_to_status(task, status);
  if (is_current) add_former_servers(status, task);
  // No event signals when the conditions below clear. None is needed, because a departing task keeps asking until it is
  // drained.
  if (!status.drained || !task.departs()) return;
  status.drained = !old_.has_unread() && !slots_.may_be_in_unclaimed_slot(task, visibility() != Visibility::kGone);
  // Also wait for the server of an earlier task at the same address, because its requests reach this worker too.
  registry_.endpoints().each_at(task.endpoint(), [&](std::uint32_t index) {
    const Server* const other = registry_.endpoints()[index].is_taken() ? find(registry_[index]) : nullptr;
    if (other == nullptr || other->backend != task.announcement->pool.view() || !session_.is_up()) return;
    const Observed& shown = other->observed();
    if (same_place(shown.address, task.endpoint()) && !shown.drained) status.drained = false;
  });
}

void InstanceStatus::add_former_servers(announce::Standing& status, const TaskRecord& task) const {
  using announce::MoveStage;
  const Visibility seen = visibility();
  if (seen == Visibility::kGone) return;
  MoveStage stage = MoveStage::kDone;
  each_former_server(task, table_, registry_, [&](std::uint32_t row) {
    const Server& former = table_[row];
    stage = std::min(stage, move_stage_of(former));
    status.in_flight += former.old.in_flight() + static_cast<std::uint32_t>(former.drain.in_flight());
  });
  status.out = status.out && stage >= MoveStage::kDraining;
  status.drained = status.drained && stage == MoveStage::kDone;
  if (old_.has_unread()) stage = std::min(stage, MoveStage::kDraining);
  const bool may_have_more = task.has_changed_port && slots_.has_unclaimed_slot_on_host(task);
  status.move = std::min(status.move, seen == Visibility::kRead && !may_have_more ? stage : MoveStage::kMoving);
}

bool InstanceStatus::has_other_server(const TaskRecord& task) const {
  // Limit the search, so that thousands of tasks stopping together do not take quadratic time.
  constexpr std::size_t kRowsMax = 256;
  std::size_t rows = 0;
  return table_.any_of_backend(table_.backend_number(task.announcement->pool), [&](std::uint32_t row) {
    const Server& server = table_[row];
    if (++rows > kRowsMax) return true;
    const TaskRecord* const other = task_of(server, registry_);
    if (server.task.record() == task.index || (other != nullptr && other->departs())) return false;
    if (server.decision().awaits_chosen) return false;
    return server.is_on_standby() || (server.last_known().in_rotation() && !is_leaving(server.decision().goal));
  });
}

void InstanceStatus::explain(const TaskRecord& task, announce::Standing& status) const {
  const std::string_view socket = options_.sockets[number_];
  if (!has_read_)
    return because(status, announce::Reason::kRetry, "the server list at ", socket, " has not been read yet");
  const Server* const server = find(task);
  const bool has_slots = server != nullptr && slots_.slots().pool(server->backend_number).slots > 0;
  if (task.departs()) {
    if (server != nullptr && server->retry.is_refused()) explain_refusal(*server, has_slots, socket, status);
    return;
  }
  if (server != nullptr && is_excused(*server, table_, registry_)) return;
  const announce::ReasonText fault = backends_.fault_of(task.announcement->pool, pool_setting(task));
  if (fault.empty()) return explain_server(status, task, server, has_slots, socket, options_);
  because(status, announce::Reason::kFix, fault);
}

}  // namespace shoal::sidecar
