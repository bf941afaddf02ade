// The state in which a decision (decide.h) puts a server in HAProxy. These functions are pure.
//
// `target_of` is the only interpretation of a decision. The runtime socket and slots reach its result step by step
// (reconciler.h), a new process gets it from `state_to_restore`, and the written file from `state_to_write`.
//
//   goal          the server is at its task's address            it is missing, or at another address
//   kInRotation   ready, with the decided weight                 the same, at the task's address
//   kUnverified   follows the decided weight if it has one       no server
//   kDrain        drain; leaves maintenance only with may_open   drain with may_open, otherwise no server
//   kOut          maintenance                                    maintenance
//   kNone         unchanged                                      unchanged
//   kAbsent       no server                                      no server
//
// An operator's mark overrides every goal but kAbsent.
#pragma once

#include <cstdint>

#include "base/endpoint.h"
#include "haproxy/runtime/runtime_codec.h"
#include "sidecar/policy/decide.h"

namespace shoal::sidecar {

/// The part of a server that shoal sets. The default value means that there is no server.
struct ServerState {
  bool exists = false;
  haproxy::AdminState admin = haproxy::AdminState::kMaint;
  std::uint16_t weight = 0;
  Endpoint address{};

  /// Returns true if no request reaches the server, not even one of a bound client.
  [[nodiscard]] bool is_closed() const { return admin == haproxy::AdminState::kMaint; }
  [[nodiscard]] bool takes_new_clients() const { return admin == haproxy::AdminState::kReady && weight > 0; }
  /// Returns true if an operator has set the drain or maintenance. shoal's own have weight 0.
  [[nodiscard]] bool has_mark() const { return admin != haproxy::AdminState::kReady && weight > 0; }
  [[nodiscard]] bool is_at(const Endpoint& endpoint) const { return exists && same_place(address, endpoint); }
  friend bool operator==(const ServerState&, const ServerState&) = default;
};

/// Returns the state that the server is to have. `endpoint` is the address at which it is wanted.
[[nodiscard]] ServerState target_of(const Decision& decision, const Endpoint& endpoint, const ServerState& current);

/// Returns the state that a new process is to give the server. The previous process had it as `saved`, and the new one
/// shows it as `loaded`, which may come from outdated files. If the result does not exist, there is nothing to restore,
/// and the reconciler takes over.
[[nodiscard]] ServerState state_to_restore(const Decision& decision, const Endpoint& endpoint, const ServerState& saved,
                                           const ServerState& loaded);

/// What is known of a server when its line is written.
struct LineInputs {
  ServerState shown;        // HAProxy last showed the server like this.
  ServerState written;      // The file has this line at present.
  Mark mark = Mark::kNone;  // This is the drain or maintenance that an operator has set on HAProxy's socket.
  bool is_down = false;     // The server fails HAProxy's check.
  bool uses_socket = true;  // Changes go through the runtime socket, which also corrects a new process.
};

/// Returns the server's line in the written file. A line cannot express a drain, so that becomes weight 0.
[[nodiscard]] ServerState state_to_write(const Decision& decision, const Endpoint& endpoint, const LineInputs& inputs);

}  // namespace shoal::sidecar
