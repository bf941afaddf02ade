// EtcdSource lets the sidecar beside HAProxy discover tasks (instances of the user's server) through etcd. It watches
// the keys under etcd.prefix, each of which describes a server, and reports them to sidecar::Core ("the core"). The
// core tracks servers by node name, so each key is given such a name (see sidecar/tasks/key_facts.h). While etcd is
// unreachable, the servers stay as they are.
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
#include "app/sidecar/known_keys_file.h"
#include "base/log.h"
#include "base/result.h"
#include "base/rng.h"
#include "config/config.h"
#include "etcd/departures.h"
#include "etcd/lease_probe.h"
#include "etcd/notices.h"
#include "etcd/outage.h"
#include "etcd/renewal_flags.h"
#include "etcd/restored_keys.h"
#include "etcd/watcher.h"
#include "reactor/loop.h"
#include "sidecar/core.h"
#include "sidecar/tasks/key_facts.h"

namespace shoal::app {

/// Returns true if all etcd endpoints are on loopback. The sidecar then accepts servers with loopback addresses.
[[nodiscard]] bool is_local(const config::Etcd& etcd);

class EtcdSource {
 public:
  using Tell = std::function<void(const sidecar::KeyFact&)>;
  using OnLease = std::function<void(const sidecar::LeaseFact&)>;
  /// `tell` and `on_lease` must pass their argument to the core.
  EtcdSource(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng, Tell tell, OnLease on_lease);

  /// An error message names the setting and the file at fault, and how to fix the problem.
  [[nodiscard]] Result<void> open();
  /// Starts the watch. Servers that `core` has restored from the state file keep their names. The arguments must stay
  /// valid while this object is in use. `routing` may be null.
  void start(const sidecar::Core& core, GossipControl& control, const announce::HaproxyMark& mark, Routing* routing);
  /// Call this at the end of each event loop iteration. No key is reported to the core before `tell_from`. The first
  /// report also waits, for a limited time, until the traffic-splitting rules have been read from etcd.
  void settle(Instant tell_from);
  /// Removes this sidecar from etcd's list of running sidecars. Call this before close().
  /// `done` is called within 300 ms, possibly before this returns.
  void leave(std::function<void()> done);
  void close();

  /// Returns true once all keys under the prefix have been read and reported to the core.
  [[nodiscard]] bool has_told() const { return has_told_; }
  /// Returns true until the keys, rules and routes have been read for the first time, unless an attempt has failed.
  [[nodiscard]] bool is_reading() const {
    return trouble().empty() && (!has_told_ || !rules_->is_settled() || (routes_ != nullptr && routes_->is_awaited()));
  }
  /// Returns the object that exchanges failure notices with tasks through etcd. The caller must poll it and handle its
  /// deadlines. REQUIRES: start() has been called.
  [[nodiscard]] etcd::SidecarNotices& notices() { return *notices_; }
  [[nodiscard]] std::int64_t lease_of(const sidecar::TaskRecord& record) const;
  /// Returns null unless the sidecar manages routes.
  [[nodiscard]] const EtcdRoutes* routes() const { return routes_.get(); }
  [[nodiscard]] admin::EtcdStatus status(Instant now) const;
  /// Adds a problem report to `out` if the etcd watch is down.
  void add_blocker(admin::Blockers& out) const;
  /// Returns the etcd key for this node name without the prefix's folder, or an empty string if there is none.
  [[nodiscard]] std::string_view key_of(std::string_view node) const;
  /// Returns the tags from the node's key. They remain available for a while after the key is deleted. The core
  /// receives a KeyFact whenever they change.
  [[nodiscard]] const sidecar::KeyTags& tags_of(std::string_view node) const { return facts_.tags_of(node); }
  /// Returns the tag's value, an empty string if the node lacks the tag, or nullopt if the node is unknown.
  [[nodiscard]] std::optional<std::string_view> tag_of(std::string_view node, std::string_view name) const {
    return facts_.tag_of(node, name);
  }

 private:
  void take_changes();
  void take(const etcd::Watcher::Change& change);
  void tell_value(std::string_view key, const sidecar::KeyValue& value, const sidecar::KeyTags& tags);
  void follow_departures();
  void follow_renewals();
  [[nodiscard]] etcd::Departures::Rotation rotation_of(std::string_view node) const;
  void log_unreadable(std::string_view key, std::string_view value, std::string_view why);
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
  std::unique_ptr<etcd::Watcher> watcher_;  // start() creates the objects from `watcher_` to `renewals_`.
  std::unique_ptr<etcd::RestoredKeys> restored_;
  std::unique_ptr<etcd::Outage> outage_;
  std::unique_ptr<etcd::LeaseProbe> leases_;
  std::unique_ptr<etcd::Departures> departures_;
  std::unique_ptr<EtcdRules> rules_;
  std::unique_ptr<EtcdRoutes> routes_;  // This stays null unless the sidecar manages routes.
  std::unique_ptr<etcd::SidecarNotices> notices_;
  std::unique_ptr<etcd::SidecarRenewals> renewals_;
  KnownKeysFile known_keys_;
  Routing* routing_ = nullptr;
  // The wait for the traffic-splitting rules ends at this time, which is set when the keys are first read.
  Instant rules_awaited_until_ = kNever;
  // The core increments a counter when it wants a key's lease checked, to learn whether the key's task is still alive.
  // This is the counter's last seen value.
  std::uint64_t lease_questions_ = 0;
  sidecar::KeyFacts facts_;
  const sidecar::Core* core_ = nullptr;
  bool has_told_ = false;
  bool is_left_out_told_ = false;
  std::string logged_trouble_;  // This is the error that was logged when the watch last failed.
  // Maps the hash of each key with an invalid value to the hash of that value, so that the value is logged only once.
  std::unordered_map<std::uint64_t, std::uint64_t> unreadable_;
  Instant told_since_{};  // `told_` counts the warnings about invalid values since this time, to limit their rate.
  std::uint32_t told_ = 0;
  // This is the last seen count of records that the core rejected because its table of tasks was full.
  std::uint64_t refused_ = 0;
  Instant tell_again_at_ = kNever;
  reactor::Timer timer_;
};

}  // namespace shoal::app
