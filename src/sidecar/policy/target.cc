#include "sidecar/policy/target.h"

namespace shoal::sidecar {
namespace {

using haproxy::AdminState;

/// Returns true if a server that is out keeps a disabled line, because its task runs and is expected back.
bool keeps_disabled_line(Cause cause) {
  return cause == Cause::kOperator || cause == Cause::kStandby || cause == Cause::kEjected;
}

/// Returns true if the next line starts from HAProxy's table, and false if it starts from the present line. With the
/// socket the file lags behind HAProxy. Without it HAProxy lags behind the file, and its table must not bring back a
/// weight that the file has taken away.
bool starts_from_table(const LineInputs& inputs) {
  if (inputs.uses_socket) return inputs.shown.exists;
  // A drain by hand is not written, because nothing would turn its line into a drain again.
  if (inputs.shown.has_mark()) return inputs.mark == Mark::kMaintenance;
  const bool has_lost_weight = inputs.written.exists && inputs.written.weight == 0;
  return inputs.shown.takes_new_clients() && !inputs.is_down && !has_lost_weight;
}

/// Returns the target of a server whose state is that of its line. A decision that only keeps the present weight has
/// that weight from HAProxy's table, so the line's own weight takes its place.
ServerState target_of_line(Decision decision, const Endpoint& endpoint, ServerState line) {
  if (line.has_mark()) line.weight = 0;  // HAProxy does not show this mark any more.
  if (decision.is_deferred && wants_rotation(decision.goal) && line.is_at(endpoint)) return line;
  if (decision.goal == Goal::kUnverified && decision.standby == Standby::kNo) decision.weight = line.weight;
  return target_of(decision, endpoint, line);
}

}  // namespace

ServerState target_of(const Decision& decision, const Endpoint& endpoint, const ServerState& current) {
  if (current.has_mark() && decision.goal != Goal::kAbsent) {
    ServerState marked = current;
    if (decision.mark == Mark::kDrain) marked.admin = AdminState::kDrain;
    if (decision.mark == Mark::kClosedDrain) marked.admin = AdminState::kMaint;
    return marked;
  }
  switch (decision.goal) {
    case Goal::kNone: return current;
    case Goal::kInRotation: return {true, AdminState::kReady, decision.weight, endpoint};
    case Goal::kUnverified:
      if (!current.is_at(endpoint)) return {};
      return {true, current.admin, current.weight > 0 ? decision.weight : std::uint16_t{0}, endpoint};
    case Goal::kDrain:
      if (decision.may_open) return {true, AdminState::kDrain, 0, endpoint};
      if (!current.is_at(endpoint)) return {};
      return {true, current.is_closed() ? AdminState::kMaint : AdminState::kDrain, 0, endpoint};
    case Goal::kOut: return {true, AdminState::kMaint, 0, current.exists ? current.address : endpoint};
    case Goal::kAbsent: return {};
  }
  SHOAL_UNREACHABLE();
}

ServerState state_to_restore(const Decision& decision, const Endpoint& endpoint, const ServerState& saved,
                             const ServerState& loaded) {
  const ServerState target = target_of(decision, endpoint, saved);
  if (!target.exists || target.has_mark()) return target;
  const bool has_moved = !saved.is_at(endpoint) || (loaded.exists && !loaded.is_at(endpoint));
  if (has_moved || decision.cause == Cause::kNotAllowed) return {};
  if (!target.is_closed() || decision.cause == Cause::kOperator) return target;
  // A closed server need not be added. But outdated files may have opened it, or given it a weight that the reconciler
  // would take for an operator's mark.
  return loaded.exists && (saved.is_closed() || loaded.has_mark()) ? target : ServerState{};
}

ServerState state_to_write(const Decision& decision, const Endpoint& endpoint, const LineInputs& inputs) {
  ServerState line = starts_from_table(inputs) ? target_of(decision, endpoint, inputs.shown)
                                               : target_of_line(decision, endpoint, inputs.written);
  if (!line.exists) return {};
  if (line.is_closed()) {
    const bool is_listed = decision.goal == Goal::kOut ? keeps_disabled_line(decision.cause) : inputs.written.exists;
    line.address = endpoint;
    return line.has_mark() || is_listed ? line : ServerState{};
  }
  // A new process takes every server as up until it has checked it.
  if (inputs.uses_socket && inputs.is_down) return {true, AdminState::kMaint, 0, line.address};
  if (line.admin == AdminState::kDrain) return {true, AdminState::kReady, 0, line.address};
  return line;
}

}  // namespace shoal::sidecar
