// Carries out what haproxy::Reloader decides: runs haproxy.reload_command, writes to master sockets, sends SIGUSR2.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "app/common/haproxy_request.h"
#include "base/log.h"
#include "config/config.h"
#include "haproxy/runtime/reloader.h"
#include "reactor/loop.h"
#include "reactor/process/subprocess.h"
#include "sidecar/core.h"

namespace shoal::app {

class HaproxyReload {
 public:
  /// `core` sees HAProxy's processes come and go, and outlives this object's use.
  HaproxyReload(reactor::Loop& loop, const config::Haproxy& settings, Log& log, const sidecar::Core& core);
  HaproxyReload(const HaproxyReload&) = delete;
  HaproxyReload& operator=(const HaproxyReload&) = delete;

  /// For inputs; their effects are carried out by the next `poll`.
  [[nodiscard]] haproxy::Reloader& reloader() { return reloader_; }
  [[nodiscard]] const haproxy::Reloader& reloader() const { return reloader_; }
  /// No reload waits for an old process of this age to make room.
  void set_old_process_patience(Duration age) { patience_ = age; }
  /// At the end of each turn of the loop.
  void poll();

 private:
  void carry_out(const haproxy::Reloader::Effect& effect);
  void on_master_reply(std::size_t socket, std::string_view reply);
  void on_command_exit(const reactor::ProcessResult& answer);
  [[nodiscard]] haproxy::Reloader::Master master_state(std::size_t socket) const;
  void signal_master();
  void report(std::size_t socket, const Result<void>& result);

  reactor::Loop& loop_;
  const config::Haproxy& settings_;
  Log& log_;
  const sidecar::Core& core_;
  haproxy::Reloader reloader_;
  reactor::Subprocess command_;
  std::vector<std::unique_ptr<HaproxyRequest>> masters_;  // By socket; null for the others.
  reactor::Timer timer_;
  std::optional<Duration> patience_;
};

}  // namespace shoal::app
