// Has `haproxy -c` judge the user's lines (proxy.lines) within the proxy's configuration. It needs no file on the disk.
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
  /// What is wrong; empty if nothing is.
  using Done = std::function<void(const std::string& fault)>;

  LinesCheck(reactor::Loop& loop, const config::Config& config) : config_(config), command_(loop) {}

  /// `done` is called once, never inside this call. REQUIRES: no check is under way.
  void start(const proxy::Lines& lines, const proxy::Backends& backends, Done done);
  void stop() { command_.stop(); }

 private:
  const config::Config& config_;
  MemoryFiles files_;
  reactor::Subprocess command_;
};

}  // namespace shoal::app
