#include "sidecar/policy/reconciler.h"

namespace shoal::sidecar {
namespace {

constexpr std::uint32_t kRefusalsBeforePurge = 2;  // Idle connections normally go within 15 ms of the maintenance.

NextStep remove(const Observed& observed, Instant now) {
  if (!observed.in_maintenance()) return {Step::kTakeOut};
  const Instant quiet = observed.maintenance_since + (observed.is_slot ? Duration{} : kMaintenanceBeforeDelete);
  if (now < quiet) return {Step::kNone, quiet};
  if (!observed.drained) return {};  // Its counters are being polled; that wakes us.
  if (observed.delete_refusals > 0 && observed.delete_refusals % kRefusalsBeforePurge == 0) return {Step::kPurgeIdle};
  return {Step::kDelete};
}

}  // namespace

void Observed::copy_from(const haproxy::ServerRow& row) {
  present = true;
  address = row.address;
  op_state = row.op_state;
  admin = row.admin & ~haproxy::kAdminConfigured;
  weight = row.weight;
  has_check = row.has_check;
  is_check_disabled = row.is_check_disabled;
  has_passed_check = row.has_passed_check;
  has_failed_check = row.has_failed_check;
  checks_elsewhere = row.checks_elsewhere;
  check_kind = row.check_kind;
  check_reach = row.check_reach;
  unchanged_sec = row.unchanged_sec;
}

ServerState Observed::state() const {
  if (!present) return {};
  return {true, admin_state(), static_cast<std::uint16_t>(weight), address};
}

NextStep next_step(const Decision& wanted, const Endpoint& place, const Observed& observed, Instant now) {
  using haproxy::AdminState;
  const ServerState current = observed.state();
  const ServerState target = target_of(wanted, place, current);
  if (target == current) return {};
  if (!current.exists) return {target.admin == AdminState::kReady ? Step::kAdd : Step::kNone};
  // A server at another address has to go before one of the same name can be added at the right one.
  if (!target.is_at(current.address)) return remove(observed, now);
  if (target.admin == current.admin) return {target.weight == current.weight ? Step::kNone : Step::kSetWeight};
  switch (target.admin) {
    case AdminState::kReady: return {Step::kBringUp};
    case AdminState::kDrain: return {target.has_mark() ? Step::kOpenMark : Step::kDrain};
    case AdminState::kMaint: return {target.has_mark() ? Step::kCloseMark : Step::kTakeOut};
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::sidecar
