// ReloadReporter follows what a SIGHUP has set in motion, until all of it is in force or has failed, and posts the
// result for `shoal renew --reload`. It only watches, so a SIGHUP has the same effect whether or not a command waits.
#pragma once

#include <cstdint>
#include <string>

#include "admin/reload_report.h"
#include "app/gossip/gossip_driver.h"
#include "app/haproxy/config_writer.h"
#include "app/proxy/routing.h"
#include "config/settings_file.h"
#include "reactor/process/posted_text.h"
#include "sidecar/core.h"

namespace shoal::app {

class ReloadReporter {
 public:
  /// All references must outlive this object.
  ReloadReporter(reactor::Loop& loop, const config::SettingsFile& settings, const GossipDriver& gossip,
                 ConfigWriter& writer);

  /// Call this when the sidecar has started. `routing` is null unless it keeps routes.
  void start(const sidecar::Core& core, Routing* routing);
  /// Call this after everything else has been told of the SIGHUP. `key_fault` says why the keyring was not reread.
  void on_hangup(const std::string& key_fault);
  /// Call this at the end of each event loop iteration.
  void poll();

 private:
  // Each step returns what it is still waiting for. Otherwise it adds its faults to `report`, and returns null.
  [[nodiscard]] const char* follow(admin::ReloadReport& report);
  [[nodiscard]] static const char* follow_proxy(const LoaderDriver& reloads, admin::ReloadReport& report);
  [[nodiscard]] const char* follow_template(admin::ReloadReport& report);
  [[nodiscard]] const char* follow_parent(admin::ReloadReport& report);
  [[nodiscard]] const char* follow_routes(admin::ReloadReport& report) const;
  [[nodiscard]] bool has_new_haproxy() const;

  reactor::Loop& loop_;
  const config::SettingsFile& settings_;
  const config::Config& config_;
  const GossipDriver& gossip_;
  ConfigWriter& writer_;
  const sidecar::Core* core_ = nullptr;
  Routing* routing_ = nullptr;
  reactor::PostedText text_{admin::kReloadReportName};
  reactor::Timer timer_;  // The timer only wakes the event loop, so that poll() runs.
  admin::ReloadReport report_;
  bool must_post_ = true;

  // These describe the moment of the latest SIGHUP.
  std::uint64_t haproxy_pid_ = 0;
  bool had_route_fault_ = false;
  Instant haproxy_due_at_ = kNever;  // The parent's reload of HAProxy has failed if it is not seen by then.
};

}  // namespace shoal::app
