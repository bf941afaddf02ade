// ShareService stores share rules, which split a backend's traffic between groups of tasks (application instances). It
// also serves the commands that set a rule or show how the sidecar beside each HAProxy applies it. Both tasks and
// sidecars are members of the cluster, and each has a ShareService.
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
#include "app/control/haproxy_directory.h"
#include "app/control/role_view.h"
#include "app/control/rollout_sightings.h"
#include "app/control/rule_copies.h"
#include "app/control/rule_exchanges.h"
#include "app/control/share_queries.h"
#include "app/gossip/gossip_driver.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "share/rule_book.h"

namespace shoal::app {

/// Stores rules and queries sidecars through etcd, as an alternative to gossip.
class RuleStore {
 public:
  struct Result {
    std::string error;  // If storing the rule or reading from etcd failed, this gives the reason and the fix.
    std::vector<admin::SidecarShares> sidecars;
    std::vector<std::string> notes;
  };
  /// Writes `rule` to etcd unless it is null, merges etcd's rules into the ShareService, and collects each sidecar's
  /// report on `backend`. Calls `done` once, asynchronously, within 3 s.
  virtual void ask(std::string_view backend, const share::VersionedRule* rule, std::function<void(Result)> done) = 0;

  struct Lists {
    std::string error;  // On failure, this gives the reason and the fix.
    std::vector<admin::SidecarServers> sidecars;
  };
  /// Collects the server lists of the sidecars that use etcd, except the sidecars named in `skipped`. Calls `done`
  /// once, asynchronously, within 3 s.
  virtual void ask_servers(std::vector<std::string> skipped, std::function<void(Lists)> done) = 0;
  /// Sends news of a release to the sidecars that use etcd: a rollout's progress for their status pages, or a
  /// deployment's addition to a rule's memory. Calls `done` once: within 3 s, or immediately if the store is busy and
  /// skips a report of progress.
  virtual void tell_release(const admin::ShareRequest& request, std::function<void()> done) = 0;

  struct Replies {
    std::string error;  // On failure, this gives the reason and the fix.
    std::vector<std::pair<std::string, std::optional<std::string>>> sidecars;  // These are names and their answers.
  };
  /// Sends a request for a part of a report to all sidecars except those in `skipped`. Calls `done` once,
  /// asynchronously, within 3 s.
  virtual void ask_for_reports(std::string request, std::vector<std::string> skipped,
                               std::function<void(const Replies&)> done) = 0;

 protected:
  ~RuleStore() = default;
};

class ShareService {
 public:
  // Concurrent commands beyond this limit get a 503. The limit bounds the memory reserved for their gossip queries.
  static constexpr std::size_t kCommandsMax = 8;

  ShareService(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip, RoleView& view,
               HaproxyDirectory& haproxies, admin::ApiDispatcher& api);

  /// Returns the rules in effect, or no rules while haproxy.accept_shares is off. Rules received while the setting is
  /// off are stored, and take effect when it is turned on.
  [[nodiscard]] const share::RuleBook& rules() const { return accepts_ ? rules_ : no_rules_; }
  /// Returns all stored rules, even while haproxy.accept_shares is off.
  [[nodiscard]] const share::RuleBook& heard() const { return rules_; }
  /// Stores a received rule, and returns true if that changed rules(). `from` identifies the sender in the log.
  bool merge(const share::VersionedRule& rule, std::string_view from = "etcd");
  /// Registers a callback for each new or changed rule. When haproxy.accept_shares is turned off, the callback receives
  /// every rule with its text cleared.
  void listen(std::function<void(const share::VersionedRule&)> listener) { listeners_.push_back(std::move(listener)); }
  /// Registers a callback that receives true when this newly started sidecar begins to wait for other sidecars' rules,
  /// and false when the wait ends.
  void listen_for_awaits(std::function<void(bool)> listener) { exchanges_.set_awaits_listener(std::move(listener)); }
  /// `store` must outlive this object.
  void set_store(RuleStore* store) { store_ = store; }
  [[nodiscard]] RuleStore* store() const { return store_; }
  [[nodiscard]] HaproxyDirectory& haproxies() const { return haproxies_; }
  [[nodiscard]] RuleCopies& copies() { return copies_; }
  /// Returns this member's own report on how it splits the traffic of `backend`.
  [[nodiscard]] admin::SidecarShares own_shares(std::string_view backend) const;
  /// Returns the digest of the rules, which a sidecar publishes as a gossip tag so that other members can detect
  /// differences. An empty value omits the tag. Returns share::kTakesNoRules while haproxy.accept_shares is off.
  [[nodiscard]] share::DigestText digest_tag() const;

  void on_settings_changed();
  /// Records a rollout's progress, or a deployment's addition to a rule's memory. `json` is a request sent by
  /// RuleStore::tell_release.
  void on_release(std::string_view json);
  /// `member` is null if the member has been removed from the member list.
  void on_member(std::string_view name, const serf::Member* member) { exchanges_.on_member(name, member); }
  /// on_query and on_response return false if the caller must pass the message to another handler. That includes a
  /// task's announcement of its server, although a sidecar first stores any share rules attached to it.
  [[nodiscard]] bool on_query(std::uint64_t ref, const serf::QueryEvent& query);
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload);
  /// Returns true if gossip admits the sender's address.
  [[nodiscard]] bool is_allowed(const serf::QueryEvent& query) const;

 private:
  struct Command {
    std::optional<admin::ApiReply> reply;  // `reply` is empty while this entry is unused.
    std::string backend;
    std::optional<admin::RolloutProgress> rollout;
    std::optional<admin::ShareRequest> remembering;  // This is the request, if it adds to a rule's memory.
    bool sets = false;
    int pending = 0;
    std::string error;
    admin::ShareAnswer answer;
    admin::Haproxies haproxies;
    std::unique_ptr<SharesSurvey> survey;
  };
  [[nodiscard]] bool is_sidecar() const { return config_.role == config::Role::kSidecar; }
  [[nodiscard]] bool is_store_alone() const { return store_ != nullptr && !gossip_.is_on(); }
  [[nodiscard]] admin::ShareAnswer own_report(std::string_view backend) const;
  [[nodiscard]] std::string stamp(const admin::ShareRequest& request, share::VersionedRule& out) const;
  [[nodiscard]] share::VersionedRule sealed(share::VersionedRule rule) const;
  void on_request(const admin::ShareRequest& asked, admin::ApiReply reply);
  void remember(const admin::ShareRequest& request);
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
  HaproxyDirectory& haproxies_;
  share::RuleBook rules_;
  const share::RuleBook no_rules_{};
  bool accepts_ = true;
  std::vector<std::function<void(const share::VersionedRule&)>> listeners_;
  RuleStore* store_ = nullptr;
  QueryClient queries_;
  RuleExchanges exchanges_;
  RuleCopies copies_;
  SharesResponder responder_;
  RolloutSightings rollouts_;
  std::array<Command, kCommandsMax> commands_;
};

}  // namespace shoal::app
