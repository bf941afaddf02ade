// Reads the configuration of each HAProxy whenever the sidecar connects to it, which it does after each reload too,
// and keeps the findings about it current while tasks come and go. Only the files' text stays in memory.
#pragma once

#include <memory>
#include <vector>

#include "admin/findings.h"
#include "admin/status.h"
#include "app/inspect/config_locator.h"
#include "base/log.h"
#include "base/rng.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "sidecar/core.h"

namespace shoal::app {

class ConfigMonitorHandler {
 public:
  /// HAProxy number `proxy` has been asked for its files; `config.is_found()` says whether they could be read.
  virtual void on_config_read(std::size_t proxy, const LocatedConfig& config) = 0;
  /// Whether the configuration of the process that the core drives, or will drive next, is still to come.
  virtual void on_config_awaited(std::size_t proxy, bool is_awaited) = 0;
  /// The connection that ConfigMonitor::on_connected has held back is to be used now.
  virtual void on_connection_released(std::size_t proxy) = 0;

 protected:
  ~ConfigMonitorHandler() = default;
};

class ConfigMonitor {
 public:
  /// `settings` and the handler must outlive it. `core` is null until the sidecar has started.
  ConfigMonitor(reactor::Loop& loop, const config::Haproxy& settings, Log& log, Rng rng,
                const sidecar::Core* const& core, ConfigMonitorHandler& handler);
  ~ConfigMonitor();
  ConfigMonitor(const ConfigMonitor&) = delete;
  ConfigMonitor& operator=(const ConfigMonitor&) = delete;

  /// The main connection has been made. It is held back until the configuration is read, so that the first server is
  /// added with what that says, but no longer than half a second.
  void on_connected(std::size_t proxy);
  /// Ends that wait at once. `is_wanted`: false if the core has given the connection up.
  void release(std::size_t proxy, bool is_wanted = true);
  /// At the end of each turn of the loop.
  void poll();
  /// SIGHUP: the settings may have changed, and files that could not be read may be there now.
  void on_settings_changed();

  [[nodiscard]] const LocatedConfig& config(std::size_t proxy) const;
  /// For `shoal doctor`: all findings, with a look at the disk.
  void add_findings(std::vector<admin::Finding>& out) const;
  /// The errors, and the names of the files.
  void fill(admin::SidecarStatus& out) const;

 private:
  struct Instance;
  void on_report(std::size_t proxy, const std::optional<RunningHaproxy>& running);
  [[nodiscard]] bool is_of_another_process(std::size_t proxy) const;
  void follow_process(std::size_t proxy);
  void check_soon(Duration delay);
  void check();
  void log_news(const Instance& instance, const std::vector<admin::Finding>& findings);
  [[nodiscard]] admin::SidecarSetup setup_now(std::size_t proxy) const;

  reactor::Loop& loop_;
  const config::Haproxy& settings_;
  Log& log_;
  Rng rng_;
  const sidecar::Core* const& core_;
  ConfigMonitorHandler& handler_;
  std::vector<std::unique_ptr<Instance>> instances_;
  reactor::Timer check_timer_;
  Instant check_at_ = kNever;
  Duration check_interval_{};
  std::uint64_t seen_changes_ = 0;
};

}  // namespace shoal::app
