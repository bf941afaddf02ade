// A member's rules for shares, and the commands that set them or ask how all sidecars apply them. Both roles have one.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api_dispatcher.h"
#include "admin/servers.h"
#include "admin/shares.h"
#include "app/control/role_view.h"
#include "app/control/rollout_sightings.h"
#include "app/control/rule_exchanges.h"
#include "app/control/share_queries.h"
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

  struct Lists {
    std::string error;  // With the fix.
    std::vector<admin::SidecarServers> sidecars;
  };
  /// Collects the servers of the sidecars there, except those in `skipped`. Calls `done` likewise.
  virtual void ask_servers(std::vector<std::string> skipped, std::function<void(Lists)> done) = 0;
  /// Passes a rollout's progress to the sidecars there. Calls `done` once, inside the call or within 3 s.
  virtual void tell_rollout(const admin::ShareRequest& request, std::function<void()> done) = 0;

 protected:
  ~RuleStore() = default;
};

class ShareDesk {
 public:
  static constexpr std::size_t kCommandsMax = 8;  // Under way at once.

  ShareDesk(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip, RoleView& view,
            admin::ApiDispatcher& api);

  /// Empty while haproxy.accept_shares is off. What is heard meanwhile is kept aside, and counts once it is on again.
  [[nodiscard]] const share::RuleBook& rules() const { return accepts_ ? rules_ : no_rules_; }
  /// With what is kept aside.
  [[nodiscard]] const share::RuleBook& heard() const { return rules_; }
  /// `from` is for the log. True if `rules` has changed.
  bool merge(const share::VersionedRule& rule, std::string_view from = "etcd");
  /// Called with each rule that is news; with an empty text too for each that haproxy.accept_shares hides.
  void listen(std::function<void(const share::VersionedRule&)> listener) { listeners_.push_back(std::move(listener)); }
  /// Called with true while this sidecar, which has just started, has still to hear rules that others have.
  void listen_for_awaits(std::function<void(bool)> listener) { exchanges_.set_awaits_listener(std::move(listener)); }
  /// It outlives this.
  void set_store(RuleStore* store) { store_ = store; }
  [[nodiscard]] RuleStore* store() const { return store_; }
  /// What this member says of itself.
  [[nodiscard]] admin::SidecarShares own_shares(std::string_view backend) const;
  /// A sidecar's value of share::kDigestTag; empty: no tag.
  [[nodiscard]] share::DigestText digest_tag() const;

  void on_settings_changed();
  /// Takes the JSON of a request that RuleStore::tell_rollout has sent.
  void on_rollout(std::string_view json);
  /// `member` is null for a reaped one.
  void on_member(std::string_view name, const serf::Member* member) { exchanges_.on_member(name, member); }
  /// As GossipHandler's; false when somebody else is to handle it. Takes the rules out of an announcement all the same.
  [[nodiscard]] bool on_query(std::uint64_t ref, const serf::QueryEvent& query);
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload);
  /// Returns true if gossip.allow admits the asker.
  [[nodiscard]] bool is_allowed(const serf::QueryEvent& query) const;

 private:
  struct Command {
    std::optional<admin::ApiReply> reply;  // It is empty while no command uses this entry.
    std::string backend;
    std::optional<admin::RolloutProgress> rollout;
    bool sets = false;
    int pending = 0;
    std::string error;
    admin::ShareAnswer answer;
    std::unique_ptr<SharesSurvey> survey;
  };
  [[nodiscard]] bool is_sidecar() const { return config_.role == config::Role::kSidecar; }
  [[nodiscard]] bool is_store_alone() const { return store_ != nullptr && !gossip_.is_on(); }
  [[nodiscard]] admin::ShareAnswer own_report(std::string_view backend) const;
  [[nodiscard]] std::string stamp(const admin::ShareRequest& request, share::VersionedRule& out) const;
  void on_request(const admin::ShareRequest& asked, admin::ApiReply reply);
  void begin(Command& command, const share::VersionedRule* rule);
  void take_report(Command& command, const admin::ShareAnswer& report);
  void end_step(Command& command);
  void log_received(const share::VersionedRule& rule, std::string_view from);
  void on_announcement(std::string_view node, Bytes payload);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  GossipDriver& gossip_;
  RoleView& view_;
  share::RuleBook rules_;
  const share::RuleBook no_rules_{};
  bool accepts_ = true;
  std::vector<std::function<void(const share::VersionedRule&)>> listeners_;
  RuleStore* store_ = nullptr;
  QueryClient queries_;
  RuleExchanges exchanges_;
  SharesTeller teller_;
  RolloutSightings rollouts_;
  std::array<Command, kCommandsMax> commands_;
};

}  // namespace shoal::app
