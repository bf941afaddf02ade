// `slowstart` across a reload. HAProxy ramps every server that is added with that option, and no command shortens the
// ramp. So a server that was up in the previous process is added without it. For as long as that process has it, shoal
// does what the option would: it goes on with an unfinished ramp, and ramps after each time that the server was out,
// by its weight and `maxconn`. HAProxy does not show the option, so a restarted sidecar recognises such a server by
// its return: it is running at once, where one with the option is starting.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "haproxy/runtime/runtime_codec.h"
#include "sidecar/table/server.h"

namespace shoal::sidecar {

class SlowStart {
 public:
  /// HAProxy shows the server so now. REQUIRES: `server` is still as it was shown before.
  static void on_row(Instant now, Server& server, const haproxy::ServerRow& shown);
  /// Whether `add server` leaves the option out.
  [[nodiscard]] static bool skips_haproxys_ramp(const Server& server) { return server.saved.observed().is_up(); }
  /// A command of a step has joined the batch.
  static void on_command(Instant now, Server& server, const haproxy::Command& command);
  static void on_process_replaced(Server& server);
  /// This sidecar has not added it. Only the whole table shows whether it ramps: `show stat` calls both states UP.
  [[nodiscard]] static bool is_taken_over(const Server& server) {
    return server.preferred_id() == 0 && !server.slot.exists();
  }

  /// Lowers `weight` to what shoal's ramp has reached. Returns when to ask again; kNever = not by time alone.
  [[nodiscard]] static Instant apply(Instant now, const Server& server, Duration slowstart, std::uint16_t& weight);
};

}  // namespace shoal::sidecar
