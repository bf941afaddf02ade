// Keeps the verdict of gossip/exposure.h true for a running node, and logs when it changes.
#pragma once

#include <optional>
#include <string>

#include "admin/findings.h"
#include "base/log.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "serf/node.h"

namespace shoal::app {

class ExposureWatch {
 public:
  /// `advertised` is read whenever it is needed, so it has to outlive this object.
  ExposureWatch(reactor::Loop& loop, const config::Config& config, Log& log, const Endpoint& advertised);

  /// Logs the first verdict. Nothing is judged without this call.
  void start();
  void on_members_changed(const serf::Node& node);
  /// Returns the verdict with the addresses that the host has now.
  [[nodiscard]] std::optional<admin::Finding> verdict() const;

 private:
  void check();

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const Endpoint& advertised_;
  bool is_watching_ = false;
  IpAddress public_member_;
  std::optional<admin::Severity> logged_severity_;  // Empty if the last verdict was that all is well.
  Instant warn_again_at_{};
  reactor::Timer timer_;
};

}  // namespace shoal::app
