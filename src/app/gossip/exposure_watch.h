// ExposureWatch checks whether outsiders could join this node's gossip cluster (see gossip/exposure.h). It repeats the
// check while the node runs, and logs when the result changes.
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
  /// `advertised` is kept by reference, and must outlive this object.
  ExposureWatch(reactor::Loop& loop, const config::Config& config, Log& log, const Endpoint& advertised);

  /// Runs the first check and logs its result. No checks run before this call.
  void start();
  void on_members_changed(const serf::Node& node);
  /// Checks the host's current addresses, and returns the problem found, if any.
  [[nodiscard]] std::optional<admin::Finding> verdict() const;

 private:
  void check();

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  const Endpoint& advertised_;
  bool is_watching_ = false;
  IpAddress public_member_;
  std::optional<admin::Severity> logged_severity_;  // This is empty if the last check found no problem.
  Instant warn_again_at_{};
  reactor::Timer timer_;
};

}  // namespace shoal::app
