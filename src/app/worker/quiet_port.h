// Whether anybody is still connected to a service port: asked in a stop in which a sidecar cannot say that its
// HAProxy has no request for us any more.
#pragma once

#include <cstdint>
#include <functional>

#include "base/containers.h"
#include "config/config.h"
#include "reactor/loop.h"

namespace shoal::app {

class QuietPort {
 public:
  /// `on_quiet`: nobody has been connected for a while. Never where the kernel's tables cannot be read.
  QuietPort(reactor::Loop& loop, std::function<void()> on_quiet);

  using Ports = InlineVector<std::uint16_t, config::kTaskServicesMax>;
  /// From now on, until all are quiet. Said again it changes nothing. REQUIRES: somebody listens there.
  void watch(const Ports& ports);
  void stop();

 private:
  void look();

  reactor::Loop& loop_;
  std::function<void()> on_quiet_;
  reactor::Timer timer_;
  Ports ports_;          // Empty: none is watched.
  int quiet_looks_ = 0;  // In a row.
};

}  // namespace shoal::app
