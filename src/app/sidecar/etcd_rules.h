// EtcdRules connects the sidecar beside HAProxy to the share rules in etcd, which split a backend's requests between
// groups of servers. It watches the rules, lists the sidecar in etcd as running, and answers the queries that shoal
// commands send through etcd. It also stores the rules that are set through this sidecar's control socket.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "announce/haproxy_mark.h"
#include "app/control/gossip_control.h"
#include "app/etcd/etcd_link.h"
#include "app/etcd/etcd_rule_store.h"
#include "base/log.h"
#include "base/rng.h"
#include "config/config.h"
#include "etcd/responder.h"
#include "etcd/rule_mirror.h"
#include "reactor/loop.h"

namespace shoal::app {

class EtcdRules {
 public:
  static constexpr std::size_t kCallsMax = etcd::RuleMirror::kCallsMax + etcd::Responder::kCallsMax +
                                           etcd::Registration::kCallsMax + EtcdRuleStore::kCallsMax;

  /// `link` must have been started. All references must stay valid while this object is in use.
  EtcdRules(reactor::Loop& loop, const config::Config& config, Log& log, EtcdLink& link, GossipControl& control,
            const announce::HaproxyMark& mark, Rng rng);

  /// Call this at the end of each event loop iteration.
  void settle();
  /// Returns true once the rules have been read, or etcd has denied access to them.
  [[nodiscard]] bool is_settled() const { return mirror_.is_settled(); }
  /// Removes this sidecar from etcd's list of running sidecars, so that no command waits for its response. Its HAProxy
  /// stays listed if the mark says that it keeps serving. Calls `done` within 300 ms, possibly before returning.
  void leave(std::function<void()> done);

 private:
  void keep_haproxy_key(Instant now);
  [[nodiscard]] bool is_unlisted() const;
  void on_request(std::string_view question, std::int64_t lease);
  [[nodiscard]] std::string answer(std::string_view question) const;
  void log_bad_value(std::string_view key, std::string_view value, std::string_view why);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  EtcdLink& link_;
  ShareService& share_service_;
  ServersResponder& servers_;
  ReportResponder& reports_;
  etcd::ShareKeys keys_;
  EtcdRuleStore store_;
  etcd::Responder responder_;
  const announce::HaproxyMark& mark_;
  etcd::Registration haproxy_key_;  // etcd/haproxy_lookup.h describes this key.
  etcd::RuleMirror mirror_;
  bool was_followed_ = false;  // This is set once the watch on the rules works, and cleared when etcd denies access.
  // Each query from a shoal command is identified by an etcd lease. This is the lease of the latest query that is
  // waiting for the sidecar to refresh its list of servers, or 0 if no query is waiting.
  std::int64_t servers_lease_ = 0;
  Instant leave_by_ = kNever;
  std::function<void()> on_left_;
  Instant bad_values_since_{};
  std::uint32_t bad_values_ = 0;
  reactor::Timer timer_;
};

}  // namespace shoal::app
