// Emulates the weight ramp of HAProxy's `slowstart`. After a reload, shoal adds the servers that were up without that
// option, so that their ramp does not start over.
#include "sidecar/table/slow_start.h"

#include <algorithm>

namespace shoal::sidecar {

void SlowStart::on_row(Instant now, Server& server, const haproxy::ServerRow& shown) {
  if (server.saved.observed().is_up()) return;  // A server that was up before a reload keeps its ramp's progress.
  RampState& ramp = server.ramp;
  const bool is_starting = shown.op_state == 1;
  if (!is_starting && shown.op_state != 2) {
    ramp.up_since_ = kNever;
    ramp.is_warm_ = false;
    ramp.down_at_ = now;
  } else if (is_starting || ramp.up_since_ == kNever) {
    if (is_starting) {
      ramp.longest_ramp_ = Duration::max();
    } else if (is_taken_over(server) && ramp.down_at_ != kNever) {
      // The extra second allows for HAProxy counting time in whole seconds.
      ramp.longest_ramp_ = std::min<Duration>(ramp.longest_ramp_, now - ramp.down_at_ + 1s);
    }
    ramp.is_warm_ = !is_starting && !server.observed().present && !server.retry.is_in_doubt();
    ramp.up_since_ = now - std::chrono::seconds(shown.unchanged_sec);
  }
}

void SlowStart::on_command(Instant now, Server& server, const haproxy::Command& command) {
  if (server.observed().in_maintenance()) server.ramp.down_at_ = now;
  if (command.kind != haproxy::CommandKind::kAddServer) return;
  on_process_replaced(server);
  server.ramp.is_shoals_ = command.omit_slowstart;
}

void SlowStart::on_process_replaced(Server& server) {
  server.ramp.is_shoals_ = false;
  server.ramp.down_at_ = kNever;
  server.ramp.longest_ramp_ = Duration::max();
}

Instant SlowStart::apply(Instant now, const Server& server, Duration slowstart, std::uint16_t& weight) {
  constexpr std::int64_t kSteps = 16;  // HAProxy's own ramp also has 16 steps.
  const RampState& ramp = server.ramp;
  const bool will_be_shoals = !server.is_in_haproxy() && skips_haproxys_ramp(server);
  const bool is_shoals = ramp.is_shoals_ || will_be_shoals || ramp.longest_ramp_ < slowstart;
  if (slowstart <= Duration{} || ramp.is_warm_ || !is_shoals) return kNever;
  const bool is_up = ramp.up_since_ != kNever;
  const Duration step_time = std::max<Duration>(slowstart / kSteps, 1ms);
  const std::int64_t step = is_up ? (now - ramp.up_since_) / step_time + 1 : 1;
  if (step >= kSteps) return kNever;
  weight = static_cast<std::uint16_t>((weight * step + kSteps - 1) / kSteps);
  return is_up ? ramp.up_since_ + step * step_time : kNever;
}

}  // namespace shoal::sidecar
