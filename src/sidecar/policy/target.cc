#include "sidecar/policy/target.h"

namespace shoal::sidecar {
namespace {

using haproxy::AdminState;

/// Returns true if a server that is out of rotation for this cause stays in haproxy.cfg as a `disabled` line, because
/// its task is running and is expected back.
bool keeps_disabled_line(Cause cause) {
  return cause == Cause::kOperator || cause == Cause::kStandby || cause == Cause::kEjected || cause == Cause::kWithheld;
}

/// Returns true to base the server's new haproxy.cfg line on the state that HAProxy reports, or false to base it on the
/// existing line. If changes go through the runtime socket, HAProxy is more current than the file. Otherwise the file
/// is more current, and HAProxy's state must not bring back a weight that the file has set to 0.
bool starts_from_table(const LineInputs& inputs) {
  if (inputs.uses_socket) return inputs.shown.exists;
  // A "mark" is a drain or maintenance set by an operator. Only maintenance is written to the file. A drain could only
  // be written as weight 0, and without the socket shoal could not turn that back into a drain after a reload. The
  // operator's `set server ... state ready` would then not undo it.
  if (inputs.shown.has_mark()) return inputs.mark == Mark::kMaintenance;
  const bool has_lost_weight = inputs.written.exists && inputs.written.weight == 0;
  return inputs.shown.takes_new_clients() && !inputs.is_down && !has_lost_weight;
}

/// Works like target_of(), but takes the current state from the server's haproxy.cfg line. If the decision is to leave
/// the server as it is, the line keeps its own weight, because `decision.weight` may come from a HAProxy process that
/// has not loaded the latest file.
ServerState target_of_line(Decision decision, const Endpoint& endpoint, ServerState line) {
  if (line.has_mark()) line.weight = 0;  // The operator's maintenance is in the file, but has ended in HAProxy.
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
  // A server that belongs in maintenance need not be added. But it must be corrected if the new process has loaded it
  // from outdated files. It may be enabled there, or be disabled with a weight above 0, which looks like an operator's
  // maintenance.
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
  // Write a failing server as disabled, because a new HAProxy process treats servers as up until their first check.
  if (inputs.uses_socket && inputs.is_down) return {true, AdminState::kMaint, 0, line.address};
  if (line.admin == AdminState::kDrain) return {true, AdminState::kReady, 0, line.address};
  return line;
}

}  // namespace shoal::sidecar
