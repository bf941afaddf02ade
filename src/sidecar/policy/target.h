// Translates the sidecar's decision about a server (decide.h) into the state that the server should have in HAProxy. A
// server's task is the `shoal task` process that runs it. These functions are pure.
//
// All three ways to apply a decision build on `target_of`: commands on the runtime socket (reconciler.h),
// `state_to_restore` for a new HAProxy process, and `state_to_write` for the haproxy.cfg that shoal writes.
//
//   Decision::goal   if the server is at its task's address        if it is missing, or at another address
//   kInRotation      ready, with the decided weight                ready at the task's address, with that weight
//   kUnverified      the decided weight, unless its weight is 0    no server
//   kDrain           drain; stays in maintenance unless may_open   drain if may_open, otherwise no server
//   kOut             maintenance                                   maintenance
//   kNone            unchanged                                     unchanged
//   kAbsent          no server                                     no server
//
// kUnverified never enables a server. Decision::may_open permits adding a server or ending its maintenance. A "mark" is
// a drain or maintenance that an operator has set on HAProxy's socket. It overrides every goal but kAbsent.
#pragma once

#include <cstdint>

#include "base/endpoint.h"
#include "haproxy/runtime/runtime_codec.h"
#include "sidecar/policy/decide.h"

namespace shoal::sidecar {

/// Holds the properties of a server that shoal sets. The default value means that there is no server.
struct ServerState {
  bool exists = false;
  haproxy::AdminState admin = haproxy::AdminState::kMaint;
  std::uint16_t weight = 0;
  Endpoint address{};

  /// Returns true if no request reaches the server, not even from a sticky client.
  [[nodiscard]] bool is_closed() const { return admin == haproxy::AdminState::kMaint; }
  [[nodiscard]] bool takes_new_clients() const { return admin == haproxy::AdminState::kReady && weight > 0; }
  /// Returns true if an operator, and not shoal, has set the drain or maintenance. The weight shows which of them did,
  /// because shoal always combines these states with weight 0.
  [[nodiscard]] bool has_mark() const { return admin != haproxy::AdminState::kReady && weight > 0; }
  [[nodiscard]] bool is_at(const Endpoint& endpoint) const { return exists && same_place(address, endpoint); }
  friend bool operator==(const ServerState&, const ServerState&) = default;
};

/// Returns the state that the server should have. `endpoint` is its desired address.
[[nodiscard]] ServerState target_of(const Decision& decision, const Endpoint& endpoint, const ServerState& current);

/// Returns the state to give the server in a new HAProxy process. `saved` is its state in the previous process.
/// `loaded` is its state in the new process, which may come from outdated files. If `exists` is false in the result,
/// there is nothing to restore, and the reconciler handles the server as usual.
[[nodiscard]] ServerState state_to_restore(const Decision& decision, const Endpoint& endpoint, const ServerState& saved,
                                           const ServerState& loaded);

/// Holds the inputs for writing one `server` line of haproxy.cfg.
struct LineInputs {
  ServerState shown;        // This is the state that HAProxy last reported.
  ServerState written;      // This is the state that the file currently has.
  Mark mark = Mark::kNone;  // This is the drain or maintenance that an operator has set on HAProxy's socket.
  bool is_down = false;     // True if the server fails HAProxy's check.
  // True if shoal also sends changes through the runtime socket, and so can correct the server's state after HAProxy
  // has loaded the file.
  bool uses_socket = true;
};

/// Returns the state for the server's line in haproxy.cfg. A line cannot express a drain, so a drain becomes weight 0.
[[nodiscard]] ServerState state_to_write(const Decision& decision, const Endpoint& endpoint, const LineInputs& inputs);

}  // namespace shoal::sidecar
