// Connects sidecar/silent_hosts.h to the kernel: the lifelines' keep-alive, probes, and HAProxy's connections.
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
  /// `act` has the sidecar act on what was found.
  SilenceMonitor(reactor::Loop& loop, Log& log, sidecar::Sidecar& sidecar, reactor::HangUps& lifelines,
                 std::function<void()> act);

  /// For the end of each turn of the loop: an idle sidecar needs no wake-up of its own for this.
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
