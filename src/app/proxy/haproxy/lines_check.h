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

struct LinesFault {
  std::string text{};     // This is empty if the lines are valid.
  std::string backend{};  // This is set if HAProxy's first complaint is about a line of this backend.
  bool may_pass = false;  // If true, the fault does not lie in the lines.
};

class LinesCheck {
 public:
  using Done = std::function<void(const LinesFault& fault)>;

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
