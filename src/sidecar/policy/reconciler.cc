#include "sidecar/policy/reconciler.h"

namespace shoal::sidecar {
namespace {

constexpr std::uint32_t kRefusalsBeforePurge = 2;  // Idle connections normally go within 15 ms of the maintenance.

NextStep bring_in(const Decision& wanted, const Endpoint& place, const Observed& observed) {
  const bool is_verified = wanted.goal == Goal::kInRotation;
  if (!observed.present) return {is_verified ? Step::kAdd : Step::kNone};
  if (observed.is_operators()) return {};
  // The same name at another place is of no use; it goes before the right one can come.
  if (!same_place(observed.address, place)) {
    return {observed.in_maintenance() ? Step::kNone : Step::kTakeOut};
  }
  if (observed.admin != 0) return {is_verified ? Step::kBringUp : Step::kNone};
  if (observed.weight == 0) return {is_verified && wanted.weight > 0 ? Step::kSetWeight : Step::kNone};
  return {observed.weight == wanted.weight ? Step::kNone : Step::kSetWeight};
}

NextStep take_out(const Observed& observed, bool whatever_mark) {
  if (!observed.present || observed.in_maintenance()) return {};
  if (observed.is_operators() && !whatever_mark) return {};
  return {Step::kTakeOut};
}

NextStep remove(const Observed& observed, Instant now) {
  if (!observed.present) return {};
  if (!observed.in_maintenance()) return take_out(observed, true);
  const Instant quiet = observed.maintenance_since + (observed.is_slot ? Duration{} : kMaintenanceBeforeDelete);
  if (now < quiet) return {Step::kNone, quiet};
  if (!observed.drained) return {};  // Its counters are being polled; that wakes us.
  if (observed.delete_refusals > 0 && observed.delete_refusals % kRefusalsBeforePurge == 0) return {Step::kPurgeIdle};
  return {Step::kDelete};
}

NextStep drain(bool may_open, const Endpoint& place, const Observed& observed, Instant now) {
  if (!observed.present || observed.is_operators()) return {};
  // A drain leaves it to those whose cookie leads there; at another place than its task's that serves nobody.
  if (!same_place(observed.address, place)) return remove(observed, now);
  const bool is_drained = (observed.admin & haproxy::kAdminDrainBits) != 0 && !observed.in_maintenance();
  return {is_drained || (observed.in_maintenance() && !may_open) ? Step::kNone : Step::kDrain};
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

NextStep next_step(const Decision& wanted, const Endpoint& place, const Observed& observed, Instant now) {
  if (observed.is_operators() && wanted.goal != Goal::kAbsent) {
    if (wanted.mark == Mark::kClosedDrain && !observed.in_maintenance()) return {Step::kCloseMark};
    if (wanted.mark == Mark::kDrain && observed.in_maintenance()) return {Step::kOpenMark};
  }
  switch (wanted.goal) {
    case Goal::kNone: return {};
    case Goal::kUnverified:
    case Goal::kInRotation:
      if (observed.present && !same_place(observed.address, place) && observed.in_maintenance() &&
          !observed.is_operators()) {
        return remove(observed, now);
      }
      return bring_in(wanted, place, observed);
    case Goal::kOut: return take_out(observed, false);
    case Goal::kDrain: return drain(wanted.may_open, place, observed, now);
    case Goal::kAbsent: return remove(observed, now);
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::sidecar
