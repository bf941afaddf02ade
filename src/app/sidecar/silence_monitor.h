// SilenceMonitor does the I/O for sidecar/silent_hosts.h, which detects hosts that have stopped responding. It reads
// the keep-alive state of the lifelines (idle TCP connections from tasks to the sidecar), probes suspect hosts, and
// aborts HAProxy's connections to silent hosts.
#pragma once

#include <cstdint>
#include <functional>

#include "base/log.h"
#include "reactor/loop.h"
#include "reactor/net/connect_probe.h"
#include "reactor/net/hang_ups.h"
#include "sidecar/sidecar.h"

namespace shoal::app {

class SilenceMonitor {
 public:
  /// `act` is called when a host's state may have changed, and must make the sidecar update HAProxy.
  SilenceMonitor(reactor::Loop& loop, Log& log, sidecar::Sidecar& sidecar, reactor::HangUps& lifelines,
                 std::function<void()> act);

  /// Call this at the end of each event loop iteration. Checking hosts while the loop is awake anyway saves an idle
  /// sidecar extra wake-ups.
  void poll();

 private:
  void tick();
  void arm();
  void abort_requests(std::uint32_t record);

  reactor::Loop& loop_;
  Log& log_;
  const sidecar::Registry& registry_;
  sidecar::SilentHosts& hosts_;
  reactor::HangUps& lifelines_;
  std::function<void()> act_;
  reactor::ConnectProbes probes_;
  reactor::Timer timer_;
  Instant ticked_at_{};
  Instant warned_at_ = kNever;
};

}  // namespace shoal::app
