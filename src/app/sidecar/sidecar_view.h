// A sidecar as it shows itself: `shoal health`, `shoal status`, and one line for a service manager.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "admin/api_dispatcher.h"
#include "app/control/role_view.h"
#include "app/gossip/trust_driver.h"
#include "app/haproxy/config_writer.h"
#include "app/haproxy/pool_file.h"
#include "app/proxy/routing.h"
#include "app/sidecar/config_monitor.h"
#include "app/sidecar/etcd_source.h"
#include "app/sidecar/sidecar_shares.h"
#include "app/sidecar/start_gate_driver.h"
#include "base/containers.h"
#include "config/config.h"
#include "gossip/join_gate.h"
#include "reactor/system.h"
#include "sidecar/core.h"
#include "sidecar/stop.h"
#include "status/services/service_book.h"
#include "status/sidecar/dropped_logs.h"
#include "status/sidecar/hung_servers.h"
#include "status/sidecar/sidecar_metrics.h"
#include "status/sidecar/sidecar_summary.h"

namespace shoal::app {

class SidecarView final : public RoleView {
 public:
  /// `core` is null until gossip begins, `etcd` where it is no source. All are read at each question.
  /// `count_requests` and `recheck` call those of the core.
  SidecarView(const config::Config& config, const sidecar::Core* const& core, const std::unique_ptr<EtcdSource>& etcd,
              const sidecar::Stop& stop, const ConfigMonitor& configs, const ConfigWriter& writer,
              const SidecarShares& shares, const TaskTags& tags, const gossip::JoinGate& gate,
              std::function<void()> count_requests, std::function<void()> recheck)
      : config_(config),
        core_(core),
        etcd_(etcd),
        stop_(stop),
        configs_(configs),
        writer_(writer),
        shares_(shares),
        tags_(tags),
        gate_(gate),
        count_requests_(std::move(count_requests)),
        recheck_(std::move(recheck)) {}

  /// From when it is started. It outlives this.
  void set_routing(Routing* routing) { routing_ = routing; }
  /// `trust` is null unless the sidecar checks tokens. It must outlive this object.
  void set_trust(const TrustDriver* trust) { trust_ = trust; }
  /// Call this as soon as there is a core. `gate` must outlive this object's use.
  void set_start_gate(const StartGateDriver* gate) { start_gate_ = gate; }
  /// `file` must outlive this object.
  void set_state_file(const PoolFile* file) { state_file_ = file; }
  /// Call this after each iteration of the event loop, once there is a core.
  void count_dropped_logs(Instant now, Log& log);
  /// Call this after each iteration of the event loop, once there is a core, and at the time that it returns. It judges
  /// the services if anything has happened, so that a verdict has its true age when somebody asks. `events` counts the
  /// lines of the log.
  [[nodiscard]] Instant follow_services(Instant now, std::uint64_t events);
  /// REQUIRES: the core exists, and knows of the change.
  void on_member_changed(Instant now, std::string_view node) { book_.observe(now, *core_, tags_, node); }
  [[nodiscard]] status::HungServers& hung_servers() { return hung_servers_; }
  /// REQUIRES: the core exists. `loop` must outlive this object.
  void handle_requests(admin::ApiDispatcher& api, const reactor::Loop& loop) const;
  /// For a service manager: what has changed since the last call, as one line; empty when nothing has.
  [[nodiscard]] std::string_view take_line();
  /// What stops the work now. Allocates nothing while there is none.
  [[nodiscard]] admin::Blockers blockers() const;

  // What a sidecar knows of HAProxy is compared all the time: nobody has to be asked.
  void observe(Instant) override {}
  void refresh(Instant, Instant) override {}
  [[nodiscard]] bool is_fresh(Instant) const override { return true; }
  [[nodiscard]] bool health_is_open() const override { return false; }
  [[nodiscard]] admin::Health health(Instant now) const override;
  [[nodiscard]] admin::Health ready(Instant now, Instant since) const override;
  [[nodiscard]] admin::Health joined() const override;
  void fill(Instant now, Instant since, admin::Status& out) const override;
  void refresh_servers(Instant now, Instant since) override;
  [[nodiscard]] bool has_fresh_servers(Instant since) const override {
    return core_ == nullptr || core_->has_counted(since);
  }
  [[nodiscard]] std::vector<admin::Server> servers(Instant now) const override;
  [[nodiscard]] std::string_view doubt_about_servers(Instant now) const override;
  [[nodiscard]] std::vector<admin::BackendShares> shares(Instant now, std::string_view backend) const override;
  [[nodiscard]] std::optional<admin::Services> services(Instant now) const override;
  void prepare_findings(const std::function<void()>& done) override;
  void find_trouble(Instant now, Instant since, std::vector<admin::Finding>& out) const override;
  void recheck() override {
    if (core_ != nullptr) recheck_();
  }
  void measure(Instant now, admin::Exposition& out) const override;

 private:
  using ProxyFacts = status::ProxyFactsList;
  [[nodiscard]] ProxyFacts proxy_facts(Instant now) const;
  [[nodiscard]] admin::SidecarFacts facts(const ProxyFacts& proxies, const admin::EtcdStatus& etcd) const;
  [[nodiscard]] admin::EtcdStatus etcd_status(Instant now) const;
  [[nodiscard]] status::KeyLookup key_lookup() const;
  [[nodiscard]] admin::RouteList routes() const;
  // The next three require that the core exists.
  [[nodiscard]] bool reaches_a_haproxy() const;
  [[nodiscard]] bool is_stopping_with_haproxy() const;
  /// `rows` may be empty if the reasons are not needed.
  [[nodiscard]] admin::Services judge(Instant now, const std::vector<admin::Server>& rows) const;

  const config::Config& config_;
  const sidecar::Core* const& core_;
  const std::unique_ptr<EtcdSource>& etcd_;
  const sidecar::Stop& stop_;
  const ConfigMonitor& configs_;
  const ConfigWriter& writer_;
  const SidecarShares& shares_;
  const TaskTags& tags_;
  const gossip::JoinGate& gate_;
  const TrustDriver* trust_ = nullptr;
  const StartGateDriver* start_gate_ = nullptr;
  const PoolFile* state_file_ = nullptr;
  Routing* routing_ = nullptr;  // Null unless it keeps routes.
  const std::uint64_t start_id_ = reactor::entropy_u64();
  std::function<void()> count_requests_;
  std::function<void()> recheck_;
  status::DroppedLogs dropped_logs_;
  status::HungServers hung_servers_;
  mutable status::ServiceBook book_;  // Each question records the verdicts that it finds.
  mutable Instant next_verdict_at_{};
  std::uint64_t judged_events_ = 0;
  std::uint64_t judged_fingerprint_ = 0;
  mutable status::LabelsByHaproxy labels_;  // Each scrape continues the series of the last one.
  std::uint32_t shown_ = UINT32_MAX;
  FixedString<160> line_;
};

}  // namespace shoal::app
