#include "sidecar/table/server.h"

#include <algorithm>

#include "sidecar/table/slots.h"

namespace shoal::sidecar {

void TaskLink::claim(std::uint32_t record) {
  record_ = record;
  unclaimed_since_ = kNever;
  is_superseded_ = false;
}

void TaskLink::release(Instant now) {
  record_ = NameIndex::kNone;
  abandon(now, is_superseded_);
}

void TaskLink::abandon(Instant now, bool is_superseded) {
  is_superseded_ = is_superseded;
  if (unclaimed_since_ == kNever) unclaimed_since_ = now;
}

bool OldRequests::may_exist() const {
  const auto has_server = [](const InProcess& process) { return process.may_have_requests(); };
  return in_abandoned_process_ || std::any_of(processes_.begin(), processes_.end(), has_server);
}

std::uint32_t OldRequests::in_flight() const {
  std::uint32_t sum = 0;
  for (const InProcess& process : processes_) sum += process.state == State::kPolled ? process.in_flight : 0;
  return sum;
}

void Server::copy_row(const haproxy::ServerRow& row) {
  id_ = row.id;
  // A row of `show stat` lacks the configured weight, so it leaves the known value in place.
  if (row.configured_weight > 0 || !observed_.present)
    configured_weight_ = static_cast<std::uint16_t>(row.configured_weight);
  observed_.copy_from(row);
  observed_.is_slot = slot.exists();
}

void Server::observe(Instant now, const haproxy::ServerRow& row) {
  const bool was_in_maintenance = observed_.in_maintenance();
  const bool was_down = observed_.is_down();
  copy_row(row);
  is_listed_ = true;
  was_in_rotation_ = observed_.in_rotation();
  was_enabled_ = observed_.is_enabled();
  if (observed_.is_down()) has_failed_check_ = true;
  if (observed_.is_up() && (was_down || observed_.has_passed_check || !observed_.passes_check())) {
    has_failed_check_ = false;
  }
  if (was_in_maintenance && observed_.in_maintenance()) return;
  observed_.maintenance_since = observed_.in_maintenance() ? now : kNever;
  observed_.drained = false;
  observed_.delete_refusals = 0;
}

void Server::observe_slot(Instant now, const haproxy::ServerRow& row) {
  const bool was_in_maintenance = observed_.in_maintenance();
  copy_row(row);
  if (observed_.in_maintenance() && !was_in_maintenance) observed_.maintenance_since = now;
}

void Server::inherit_observation(const Server& other) {
  observed_ = other.observed_;
  was_in_rotation_ = other.was_in_rotation_;
  was_enabled_ = other.was_enabled_;
  saved = other.saved;
  gaps = other.gaps;
  succession = other.succession;
  rotation.has_closed_drain_ = other.rotation.has_closed_drain_;
}

bool Server::is_on_standby() const {
  if (rotation.standby() == Standby::kNo) return false;
  if (rotation.standby() == Standby::kInMaintenance && (!observed_.present || observed_.is_taken_out())) return true;
  return observed_.present && observed_.admin == 0 && observed_.weight == 0 && observed_.is_up();
}

haproxy::ServerName name_in_haproxy(const Server& server, std::string_view prefix) {
  return server.slot.exists() ? slot_name(server.slot.number(), prefix) : server.name;
}

}  // namespace shoal::sidecar
