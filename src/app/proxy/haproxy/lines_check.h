// LinesCheck judges a set of the user's HAProxy lines (proxy.lines). It generates the proxy's configuration with those
// lines in memory, runs `haproxy -c` on the result, and checks that their ports can be bound.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>

#include "app/haproxy/memory_files.h"
#include "config/config.h"
#include "proxy/loader/lines_choice.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {

class LinesCheck {
 public:
  using Done = std::function<void(proxy::Verdict verdict)>;

  LinesCheck(reactor::Loop& loop, const config::Config& config) : config_(config), command_(loop) {}

  /// Calls `done` once, asynchronously. Ports are checked only if `master` is set, as by judge_ports().
  /// REQUIRES: no check is running.
  void start(const proxy::Lines& lines, proxy::Backends routed, const proxy::Inputs& inputs,
             std::optional<pid_t> master, Done done);
  void stop() { command_.stop(); }

 private:
  const config::Config& config_;
  MemoryFiles files_;
  reactor::Subprocess command_;
};

/// Runs a check without the ports, and blocks until it ends. REQUIRES: this process has no reactor::Reaper.
[[nodiscard]] proxy::Verdict check_lines(const config::Config& config, const proxy::Lines& lines,
                                         const proxy::Backends& routed, const proxy::Inputs& inputs);

}  // namespace shoal::app
