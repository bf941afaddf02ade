// LinesCheck validates the user's custom HAProxy lines (the setting proxy.lines). It generates the proxy's
// configuration with those lines in memory, and runs `haproxy -c` on the result.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "app/haproxy/memory_files.h"
#include "config/config.h"
#include "proxy/proxy_config.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {

class LinesCheck {
 public:
  /// Receives an error message, or an empty string if the lines are valid.
  using Done = std::function<void(const std::string& fault)>;

  LinesCheck(reactor::Loop& loop, const config::Config& config) : config_(config), command_(loop) {}

  /// Calls `done` once, asynchronously. REQUIRES: no check is running.
  void start(const proxy::Lines& lines, const proxy::Backends& backends, const proxy::Inputs& inputs, Done done);
  void stop() { command_.stop(); }

 private:
  const config::Config& config_;
  MemoryFiles files_;
  reactor::Subprocess command_;
};

}  // namespace shoal::app
