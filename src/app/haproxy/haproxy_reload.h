// HaproxyReload reloads HAProxy when haproxy::Reloader requests it: by running haproxy.reload_command, by sending
// `reload` to a master socket, or by sending SIGUSR2.
#pragma once

#include <memory>
#include <string>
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
  /// `core` reports when HAProxy processes start and exit. It must stay alive while this object is in use.
  HaproxyReload(reactor::Loop& loop, const config::Haproxy& settings, Log& log, const sidecar::Core& core);
  HaproxyReload(const HaproxyReload&) = delete;
  HaproxyReload& operator=(const HaproxyReload&) = delete;

  /// Callers report events directly to the Reloader. The next `poll` performs the resulting actions.
  [[nodiscard]] haproxy::Reloader& reloader() { return reloader_; }
  [[nodiscard]] const haproxy::Reloader& reloader() const { return reloader_; }
  /// Call this after each iteration of the event loop.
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
  // Has one entry per configured socket, which is null unless the socket is a master socket.
  std::vector<std::unique_ptr<HaproxyRequest>> masters_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
