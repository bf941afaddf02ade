// etcd as a source of backends: the keys below etcd.prefix are followed, their values read, and the sidecar's core told
// what they say (sidecar/tasks/key_facts.h). While etcd is away nothing is told: all stands as it was.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "admin/status.h"
#include "app/etcd/etcd_link.h"
#include "app/proxy/routing.h"
#include "app/sidecar/etcd_routes.h"
#include "app/sidecar/etcd_rules.h"
#include "base/log.h"
#include "base/result.h"
#include "base/rng.h"
#include "config/config.h"
#include "etcd/departures.h"
#include "etcd/lease_probe.h"
#include "etcd/notices.h"
#include "etcd/outage.h"
#include "etcd/renewal_flags.h"
#include "etcd/watcher.h"
#include "reactor/loop.h"
#include "sidecar/core.h"
#include "sidecar/tasks/key_facts.h"

namespace shoal::app {

/// All its endpoints are this machine's: then a backend's address may be loopback, too.
[[nodiscard]] bool is_local(const config::Etcd& etcd);

class EtcdSource {
 public:
  using Tell = std::function<void(const sidecar::KeyFact&)>;
  using OnLease = std::function<void(const sidecar::LeaseFact&)>;
  /// Both give their input to the core.
  EtcdSource(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng, Tell tell, OnLease on_lease);

  /// The error names setting, file and fix.
  [[nodiscard]] Result<void> open();
  /// What `core` remembers keeps its names. All outlive this object's use; `routing` may be null.
  void start(const sidecar::Core& core, GossipControl& control, Routing* routing);
  /// At the end of each turn of the loop. The core is told nothing before `tell_from`, nor before the rules.
  void settle(Instant tell_from);
  /// Before `close`. Calls `done` at once, or within 300 ms.
  void leave(std::function<void()> done);
  void close();

  /// The prefix has been read whole, and the core has been told.
  [[nodiscard]] bool has_told() const { return has_told_; }
  /// The caller drives this object. REQUIRES: `start` has been called.
  [[nodiscard]] etcd::SidecarNotices& notices() { return *notices_; }
  [[nodiscard]] std::int64_t lease_of(const sidecar::TaskRecord& record) const;
  /// Null unless the sidecar keeps routes.
  [[nodiscard]] const EtcdRoutes* routes() const { return routes_.get(); }
  [[nodiscard]] admin::EtcdStatus status(Instant now) const;
  /// Adds one while the keys are not followed.
  void add_blocker(admin::Blockers& out) const;
  /// The key that this node stands for; empty: none.
  [[nodiscard]] std::string_view key_of(std::string_view node) const { return facts_.key_of(node); }
  /// Of a key's node, also after the key has gone, until the node is forgotten. A change is told as a KeyFact.
  [[nodiscard]] const sidecar::KeyTags& tags_of(std::string_view node) const { return facts_.tags_of(node); }
  /// Empty: it has no such tag. None: the node is forgotten.
  [[nodiscard]] std::optional<std::string_view> tag_of(std::string_view node, std::string_view name) const {
    return facts_.tag_of(node, name);
  }

 private:
  void take(const etcd::Watcher::Change& change);
  void tell_value(std::string_view key, const sidecar::KeyValue& value, const sidecar::KeyTags& tags);
  void follow_departures();
  void follow_renewals();
  [[nodiscard]] etcd::Departures::Rotation rotation_of(std::string_view node) const;
  void tell_unreadable(std::string_view key, std::string_view value, std::string_view why);
  void drain();
  void update_outage();
  void check_leases();
  void wake();
  [[nodiscard]] std::string_view trouble() const;

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  Tell tell_;
  OnLease on_lease_;
  EtcdLink link_;
  Rng rng_;
  std::unique_ptr<etcd::Watcher> watcher_;        // From `start` on.
  std::unique_ptr<etcd::Outage> outage_;          // Likewise.
  std::unique_ptr<etcd::LeaseProbe> leases_;      // Likewise.
  std::unique_ptr<etcd::Departures> departures_;  // Likewise.
  std::unique_ptr<EtcdRules> rules_;              // Likewise.
  std::unique_ptr<EtcdRoutes> routes_;            // Likewise, if the sidecar keeps routes.
  std::unique_ptr<etcd::SidecarNotices> notices_;
  std::unique_ptr<etcd::SidecarRenewals> renewals_;
  Routing* routing_ = nullptr;
  Instant rules_awaited_until_ = kNever;  // From the first reading of the keys on.
  std::uint64_t lease_questions_ = 0;     // Endpoints' count, as last seen.
  sidecar::KeyFacts facts_;
  const sidecar::Core* core_ = nullptr;
  bool has_told_ = false;
  bool is_left_out_told_ = false;
  std::string logged_trouble_;                                   // With which the watch was last lost.
  std::unordered_map<std::uint64_t, std::uint64_t> unreadable_;  // Hash of the key -> of the value that was told.
  Instant told_since_{};                                         // How many such lines since then.
  std::uint32_t told_ = 0;
  std::uint64_t refused_ = 0;  // By the core, for want of room, when all keys were told last.
  Instant tell_again_at_ = kNever;
  reactor::Timer timer_;
};

}  // namespace shoal::app
