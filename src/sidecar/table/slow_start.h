// SlowStart preserves the progress of `slowstart` across a HAProxy reload.
//
// A reload discards the servers that were added at run time, so shoal adds them again. With `slowstart`, each would
// ramp up from the beginning, and no command shortens the ramp. So if a server was up before the reload, shoal adds it
// without the option. shoal then emulates the option by adjusting the server's weight and `maxconn`: it finishes an
// interrupted ramp, and starts a new ramp whenever the server returns to rotation.
//
// HAProxy does not report whether a server has the option, so a restarted sidecar infers it the next time the server
// comes up. A server with `slowstart` passes through the STARTING state, and a server without it goes straight to
// RUNNING.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "haproxy/runtime/runtime_codec.h"
#include "sidecar/table/server.h"

namespace shoal::sidecar {

class SlowStart {
 public:
  /// Updates the ramp from `shown`, the state that HAProxy has just reported. REQUIRES: `server` still holds the
  /// previously reported state.
  static void on_row(Instant now, Server& server, const haproxy::ServerRow& shown);
  /// Returns true if `add server` should omit `slowstart`.
  [[nodiscard]] static bool skips_haproxys_ramp(const Server& server) { return server.saved.observed().is_up(); }
  /// Records that `command` has been queued for sending to HAProxy.
  static void on_command(Instant now, Server& server, const haproxy::Command& command);
  static void on_process_replaced(Server& server);
  /// Returns true if this sidecar found the server in HAProxy instead of adding it. Only `show servers state` reveals
  /// whether such a server is ramping up, because `show stat` reports both STARTING and RUNNING as UP.
  [[nodiscard]] static bool is_taken_over(const Server& server) {
    return server.preferred_id() == 0 && !server.slot.exists();
  }

  /// Lowers `weight` to the level that the emulated ramp has reached. Returns the time of the next increase, or kNever
  /// if none is scheduled.
  [[nodiscard]] static Instant apply(Instant now, const Server& server, Duration slowstart, std::uint16_t& weight);
};

}  // namespace shoal::sidecar
