// ConfigMonitor reads each HAProxy's configuration whenever the sidecar connects to it, including after a reload. It
// checks the configuration for problems ("findings"), and checks again as tasks come and go. Between checks it keeps
// the text of the files, but not their parsed form.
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
  /// Runs after an attempt to read the configuration of HAProxy number `proxy`. `config.is_found()` is true on success.
  virtual void on_config_read(std::size_t proxy, const LocatedConfig& config) = 0;
  /// `is_awaited` is true until the configuration of the current HAProxy process (or, while disconnected, of the next
  /// process) has been read, or the wait times out. Meanwhile, the sidecar must not add servers that have a health
  /// check, because that crashes HAProxy if the backend uses external checks.
  virtual void on_config_awaited(std::size_t proxy, bool is_awaited) = 0;
  /// Runs when the sidecar may start to use the connection that ConfigMonitor::on_connected() delayed.
  virtual void on_connection_released(std::size_t proxy) = 0;

 protected:
  ~ConfigMonitorHandler() = default;
};

class ConfigMonitor {
 public:
  /// `settings` and `handler` must outlive this object. `core` refers to a pointer that stays null until the sidecar
  /// has started.
  ConfigMonitor(reactor::Loop& loop, const config::Haproxy& settings, Log& log, Rng rng,
                const sidecar::Core* const& core, ConfigMonitorHandler& handler);
  ~ConfigMonitor();
  ConfigMonitor(const ConfigMonitor&) = delete;
  ConfigMonitor& operator=(const ConfigMonitor&) = delete;

  /// Call this when the sidecar's main connection to HAProxy is established. Use of the connection is delayed until the
  /// configuration has been read, so that even the first server is added with the configured options. The delay is at
  /// most half a second.
  void on_connected(std::size_t proxy);
  /// Ends the delay that on_connected() began. Pass false for `is_wanted` if the sidecar has abandoned the connection.
  void release(std::size_t proxy, bool is_wanted = true);
  /// Call this at the end of each event loop iteration.
  void poll();
  /// Call this on SIGHUP. It retries files that could not be read, and repeats the checks with the new settings.
  void on_settings_changed();

  [[nodiscard]] const LocatedConfig& config(std::size_t proxy) const;
  /// Appends all findings for `shoal doctor`. This also checks the files on disk, which may have been edited since
  /// HAProxy loaded them.
  void add_findings(std::vector<admin::Finding>& out) const;
  /// Adds the names of the configuration files, and the findings that are errors, to the status.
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
