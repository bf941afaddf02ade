// A sidecar's part in shares through etcd: it follows the rules, says that it lives, answers commands, and takes them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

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
  static constexpr std::size_t kCallsMax =
      etcd::RuleMirror::kCallsMax + etcd::Responder::kCallsMax + EtcdRuleStore::kCallsMax;

  /// `link` is started. All outlive this object's use.
  EtcdRules(reactor::Loop& loop, const config::Config& config, Log& log, EtcdLink& link, GossipControl& control,
            Rng rng);

  /// At the end of each turn of the loop.
  void settle();
  /// The desk has etcd's rules, or they are not to be had.
  [[nodiscard]] bool is_settled() const { return mirror_.is_settled(); }
  /// Takes this sidecar off the list, so that no command waits for it. Calls `done` at once or within 300 ms.
  void leave(std::function<void()> done);

 private:
  void on_request(std::string_view question, std::int64_t lease);
  [[nodiscard]] std::string answer(std::string_view question) const;
  void log_bad_value(std::string_view key, std::string_view value, std::string_view why);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  EtcdLink& link_;
  ShareDesk& desk_;
  ServersTeller& servers_;
  ReportTeller& reports_;
  etcd::ShareKeys keys_;
  EtcdRuleStore store_;
  etcd::Responder responder_;
  etcd::RuleMirror mirror_;
  bool was_followed_ = false;       // Since the start, or the last denial.
  std::int64_t servers_lease_ = 0;  // Of the request that waits for a new list. 0: none does.
  Instant leave_by_ = kNever;
  std::function<void()> on_left_;
  Instant bad_values_since_{};
  std::uint32_t bad_values_ = 0;
  reactor::Timer timer_;
};

}  // namespace shoal::app
