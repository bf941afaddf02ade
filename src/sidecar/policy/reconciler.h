// Wanted against observed, for one server: the next idempotent step. Pure, so that the whole table can be tested.
//
// Weight is the owner's mark. HAProxy shows the same row for an unfinished add, an operator's `disable` and our own
// maintenance, but for the weight: shoal adds with weight 0, enables, and sets the weight last; it takes out with
// weight 0 first and maintenance second. So weight 0 with admin bits is ours, to be continued; admin bits with a weight
// above 0 are an operator's, to be kept. Only a server that is to be deleted is taken whatever its mark. A server on
// standby has weight 0, so an operator's mark on it does not last.
#pragma once

#include <cstdint>

#include "base/endpoint.h"
#include "base/time.h"
#include "sidecar/policy/desired_state.h"
#include "sidecar/policy/target.h"

namespace shoal::sidecar {

/// Before every `del server`, on every path: HAProxy 2.6 crashes when a server is deleted while streams that failed to
/// connect to it wait for their retry, which no counter shows. Their wait is `retries` seconds, 3 by default.
inline constexpr Duration kMaintenanceBeforeDelete = 10s;

/// A server's row as HAProxy last showed it, and what we have seen since.
struct Observed {
  bool present = false;
  Endpoint address;
  std::uint8_t op_state = 0;
  std::uint32_t admin = 0;
  std::uint32_t weight = 0;
  bool has_check = false;
  bool is_check_disabled = false;
  bool has_passed_check = false;
  bool has_failed_check = false;
  bool checks_elsewhere = false;
  haproxy::CheckKind check_kind = haproxy::CheckKind::kUnknown;
  haproxy::CheckReach check_reach = haproxy::CheckReach::kUnknown;
  std::uint32_t unchanged_sec = 0;     // Since its state last changed.
  std::uint32_t line = 0;              // Its place in HAProxy's table, from 1; 0 = not known.
  bool is_slot = false;                // It is not deleted but freed, and need not be quiet for that.
  Instant maintenance_since = kNever;  // First seen in maintenance without a break; kNever when not in it.
  bool drained = false;                // Seen without a request in flight since then.
  std::uint32_t delete_refusals = 0;   // "Server still has connections attached" since then; a purge counts one.

  void copy_from(const haproxy::ServerRow& row);

  [[nodiscard]] bool in_maintenance() const { return present && (admin & haproxy::kAdminMaintBits) != 0; }
  [[nodiscard]] bool is_operators() const { return present && admin != 0 && weight > 0; }
  [[nodiscard]] bool is_in_maintenance_by_hand() const { return in_maintenance() && weight > 0; }
  /// In maintenance by shoal's doing.
  [[nodiscard]] bool is_taken_out() const { return in_maintenance() && weight == 0; }
  [[nodiscard]] bool is_draining() const { return in_maintenance() && !drained; }
  /// Nobody holds it back; its health check still may.
  [[nodiscard]] bool is_enabled() const { return present && admin == 0 && weight > 0; }
  [[nodiscard]] bool is_up() const { return op_state == 1 || op_state == 2; }
  /// Its health check keeps requests away, or an operator's `set server ... health`.
  [[nodiscard]] bool is_down() const { return present && !in_maintenance() && !is_up(); }
  [[nodiscard]] bool in_rotation() const { return is_enabled() && is_up(); }
  /// HAProxy checks it, and has it as up.
  [[nodiscard]] bool passes_check() const { return present && has_check && !is_check_disabled && is_up(); }
  /// And it is not on its way down.
  [[nodiscard]] bool has_full_health() const { return passes_check() && !has_failed_check; }
  /// It is down because HAProxy's check got no connection.
  [[nodiscard]] bool is_unreachable() const { return is_down() && check_reach == haproxy::CheckReach::kUnreachable; }
  [[nodiscard]] bool fails_check() const { return is_enabled() && !in_rotation(); }
  [[nodiscard]] haproxy::AdminState admin_state() const {
    using haproxy::AdminState;
    return in_maintenance() ? AdminState::kMaint : admin != 0 ? AdminState::kDrain : AdminState::kReady;
  }
  [[nodiscard]] ServerState state() const;
};

enum class Step : std::uint8_t {
  kNone,
  kAdd,        // add (weight 0), enable health, enable server, [health down,] weight.
  kBringUp,    // enable health, enable server, [health down,] weight.
  kSetWeight,  // weight.
  kRestore,    // A new process has the server from its files, in another state than the last one had (saved_states.h).
  kTakeOut,    // weight 0, maintenance.
  kDrain,      // weight 0, drain.
  kCloseMark,  // maintenance, with the weight that marks an operator's drain.
  kOpenMark,   // drain, likewise.
  kDelete,     // Of a slot: it is free for another task.
  kPurgeIdle,  // drain, maintenance: on 2.6 a request that ended after the maintenance left its connection in the pool.
  kStopCheck,  // disable health: it is down, and its check must not bring it up (endpoints.h).
  kStartCheck,  // enable health.
};

/// The step may bring the server into rotation.
[[nodiscard]] constexpr bool brings_in(Step step) {
  return step == Step::kAdd || step == Step::kBringUp || step == Step::kSetWeight || step == Step::kRestore;
}

struct PlannedStep {
  std::uint32_t row = 0;  // Of the server table.
  std::uint16_t weight = 0;
  Step step = Step::kNone;
  haproxy::AdminState state = haproxy::AdminState::kReady;  // What Step::kAdd and Step::kRestore end in.
  std::uint16_t full_weight = 0;                            // If `weight` is a part of it (slow_start.h).
};

struct NextStep {
  Step step = Step::kNone;
  Instant not_before = kNever;  // With kNone: when to ask again although nothing changed.
};

/// Returns the next step towards `target_of(wanted, place, observed.state())`. It adds only servers that are to be
/// ready: whether a drained one is worth adding depends on its backend.
[[nodiscard]] NextStep next_step(const Decision& wanted, const Endpoint& place, const Observed& observed, Instant now);

}  // namespace shoal::sidecar
