// A member's rules for shares, and the commands that set them or ask how all sidecars apply them. Both roles have one.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "admin/shares.h"
#include "app/control/control_server.h"
#include "app/control/role_view.h"
#include "app/gossip/gossip_driver.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "share/rule_book.h"

namespace shoal::app {

/// A way to sidecars other than gossip: etcd.
class RuleStore {
 public:
  struct Result {
    std::string error;  // The rule could not be stored, or nothing could be read. With the fix.
    std::vector<admin::SidecarShares> sidecars;
    std::vector<std::string> notes;
  };
  /// Stores `rule` unless it is null, merges the stored rules into the desk, and collects what the sidecars there say
  /// of `backend`. Calls `done` once, later, within 3 s.
  virtual void ask(std::string_view backend, const share::VersionedRule* rule, std::function<void(Result)> done) = 0;

 protected:
  ~RuleStore() = default;
};

class ShareDesk {
 public:
  ShareDesk(reactor::Loop& loop, const config::Config& config, GossipDriver& gossip, RoleView& view,
            ControlServer& server)
      : loop_(loop), config_(config), gossip_(gossip), view_(view), server_(server) {}

  [[nodiscard]] const share::RuleBook& rules() const { return rules_; }
  /// From wherever it was heard. True if it is news.
  bool merge(const share::VersionedRule& rule);
  /// Called with each rule that is news.
  void listen(std::function<void(const share::VersionedRule&)> listener) { listeners_.push_back(std::move(listener)); }
  /// It outlives this.
  void set_store(RuleStore* store) { store_ = store; }
  /// What this member says of itself.
  [[nodiscard]] admin::SidecarShares own_shares(std::string_view backend) const;

  /// kShares and kShare.
  void on_control(const ControlRequest& request);

 private:
  reactor::Loop& loop_;
  const config::Config& config_;
  GossipDriver& gossip_;
  RoleView& view_;
  ControlServer& server_;
  share::RuleBook rules_;
  std::vector<std::function<void(const share::VersionedRule&)>> listeners_;
  RuleStore* store_ = nullptr;
};

}  // namespace shoal::app
