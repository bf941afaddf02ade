// RuleExchanges synchronizes share rules, which split a backend's traffic between groups of tasks, with other members.
// It runs share::RuleSync on the event loop, passes membership changes to it, and handles the gossip query `rules`.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "app/control/query_client.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"
#include "share/rule_sync.h"

namespace shoal::app {

/// Returns true if `member` is alive, has the given role, and is not this node.
[[nodiscard]] bool is_other_living(const GossipDriver& gossip, const serf::Member& member, std::string_view role);

class RuleExchanges final : private share::RuleSync::Host {
 public:
  using Merge = std::function<void(const share::VersionedRule&, std::string_view from)>;

  /// The `merge` callback is responsible for adding received rules to `book`.
  RuleExchanges(reactor::Loop& loop, GossipDriver& gossip, QueryClient& client, const share::RuleBook& book,
                bool is_sidecar, Merge merge);

  /// `member` is null if the member has been removed from the member list.
  void on_member(std::string_view name, const serf::Member* member);
  void on_query(std::uint64_t ref, const serf::QueryEvent& query);
  void on_announced(std::string_view node, const share::RulePage& page);
  void on_book_changed() { timer_.at(loop_.now()); }
  /// Enables or disables synchronization. While disabled, this object neither sends queries nor responds to them.
  void set_on(bool is_on);
  /// Registers a callback that receives true when this sidecar has just joined and begins to fetch the other members'
  /// rules, and false when it stops waiting for them.
  void set_awaits_listener(std::function<void(bool)> listener) { awaits_listener_ = std::move(listener); }

 private:
  void merge(const share::VersionedRule& rule, std::string_view from) override { merge_(rule, from); }
  [[nodiscard]] std::size_t members() const override { return gossip_.members().count(serf::Status::kAlive); }
  [[nodiscard]] std::string pick_task(Rng& rng) const override;
  [[nodiscard]] bool send(const share::RuleSync::Request& request);
  void pump();
  void tell_awaits();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  QueryClient& client_;
  Merge merge_;
  share::RuleSync sync_;
  std::function<void(bool)> awaits_listener_;
  bool is_on_ = true;
  bool awaits_ = false;
  reactor::Timer timer_;
};

}  // namespace shoal::app
