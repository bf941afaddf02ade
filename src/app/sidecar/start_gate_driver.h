// StartGateDriver keeps a new sidecar unready until it has heard from gossip and etcd, and can serve the tasks that
// they report (status/sidecar/start_gate.h). It then stays open, so that no later fault fails all proxies at once.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/blockers.h"
#include "app/control/servers_api.h"
#include "app/gossip/gossip_driver.h"
#include "app/haproxy/config_writer.h"
#include "app/sidecar/etcd_source.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "sidecar/core.h"
#include "status/sidecar/start_gate.h"

namespace shoal::app {

class StartGateDriver {
 public:
  struct Sources {
    const sidecar::Core& core;
    const GossipDriver& gossip;
    const EtcdSource* etcd;  // This may be null.
    const ConfigWriter& writer;
    ServersApi& other_sidecars;
  };

  /// All arguments must outlive this object.
  StartGateDriver(reactor::Loop& loop, const config::Config& config, Sources sources)
      : loop_(loop), config_(config), sources_(sources), timer_(loop, [] {}) {}

  /// Call this at the end of each event loop iteration.
  void poll();
  /// Returns why the gate is closed, or an empty string once it has opened.
  [[nodiscard]] std::string_view obstacle() const { return obstacle_; }
  void add_blocker(admin::Blockers& out) const;

 private:
  [[nodiscard]] bool is_without_socket() const;
  [[nodiscard]] std::string_view unheard_source() const;
  [[nodiscard]] bool is_revoked(std::string_view node) const;
  [[nodiscard]] std::vector<status::ReportedTask> reported_tasks() const;
  void ask_other_sidecars();

  reactor::Loop& loop_;
  const config::Config& config_;
  Sources sources_;
  reactor::Timer timer_;  // This timer only wakes the event loop, so that poll() runs.
  std::string obstacle_ = "this sidecar has only just started";
  Instant look_at_{};
  std::optional<Instant> ask_at_;  // This is empty until all sources have been heard, and kNever during a survey.
  std::optional<std::vector<admin::SidecarServers>> others_;
};

}  // namespace shoal::app
