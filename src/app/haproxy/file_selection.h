// Chooses the servers for HAProxy's configuration file: makes the probes that sidecar::FileServers asks for.
#pragma once

#include <functional>
#include <vector>

#include "base/log.h"
#include "reactor/loop.h"
#include "reactor/net/connect_probe.h"
#include "sidecar/core.h"
#include "sidecar/file/file_servers.h"

namespace shoal::app {

class FileSelection {
 public:
  /// `on_change`: `select` may give something else now.
  FileSelection(reactor::Loop& loop, Log& log, std::function<void()> on_change);

  [[nodiscard]] std::vector<haproxy::FileServer> select(const sidecar::Core& core,
                                                        const std::vector<haproxy::FileServer>& standing);

 private:
  void start_probes();

  reactor::Loop& loop_;
  Log& log_;
  std::function<void()> on_change_;
  sidecar::FileServers servers_;
  reactor::ConnectProbes probes_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
