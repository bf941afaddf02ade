// Commands' way to the sidecars through etcd: runs an etcd::Survey for each, and puts its result into words. It needs
// only a connection, so it serves tasks, sidecars and commands that are neither.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/control/share_desk.h"
#include "app/etcd/etcd_link.h"
#include "base/rng.h"
#include "config/config.h"
#include "etcd/share_keys.h"
#include "etcd/survey.h"
#include "reactor/loop.h"
#include "share/rule_book.h"

namespace shoal::app {

// The questions.
inline constexpr std::string_view kSharesQuestion = "shares:";   // And the backend. Answer: admin::SidecarShares.
inline constexpr std::string_view kServersQuestion = "servers";  // Answer: a list of one admin::SidecarServers.
/// The JSON of an admin::ShareRequest follows. The answer is empty, as for any question that a sidecar does not know.
inline constexpr std::string_view kRolloutQuestion = "rollout:";

class EtcdRuleStore final : public RuleStore {
 public:
  static constexpr std::size_t kCallsMax = 8;  // One for each survey under way.

  /// `link` is opened, with room for kCallsMax. `merge` puts a rule into `book`. All outlive this,
  /// and this outlives the loop's last turn.
  EtcdRuleStore(reactor::Loop& loop, const config::Config& config, EtcdLink& link, const share::RuleBook& book,
                etcd::Survey::Merge merge);
  /// For this desk, whose store it becomes.
  EtcdRuleStore(reactor::Loop& loop, const config::Config& config, EtcdLink& link, ShareDesk& desk);

  void ask(std::string_view backend, const share::VersionedRule* rule, std::function<void(Result)> done) override;
  void ask_servers(std::vector<std::string> skipped, std::function<void(Lists)> done) override;
  void tell_rollout(const admin::ShareRequest& request, std::function<void()> done) override;

  struct Answers {
    std::string error;  // Why the sidecars could not be asked, with the fix.
    std::vector<etcd::Survey::Sidecar> sidecars;
  };
  /// Puts any question to the sidecars that are not in `skipped`. Calls `done` once, later, within 3 s.
  void ask_each(std::string question, std::vector<std::string> skipped, std::function<void(const Answers&)> done);

 private:
  using Done = std::function<void(const etcd::Survey::Result&)>;
  struct Round {
    std::unique_ptr<etcd::Survey> survey;  // None: it was not begun...
    etcd::CallEnd refusal;                 // ...for this reason.
    Done done;
  };
  /// A sidecar that has not yet applied the last rule that was set here for the backend.
  struct Awaited {
    std::string backend;
    std::string name;
    Instant since;
    bool is_silent = false;  // When it was last listed.
  };
  void begin(etcd::Survey::Options options, Done done);
  void settle();
  void follow_awaited(const std::string& backend, bool sets_rule, std::vector<admin::SidecarShares>& sidecars);
  [[nodiscard]] Result shares_of(const etcd::Survey::Result& found, bool sets_rule) const;
  [[nodiscard]] Lists lists_of(const etcd::Survey::Result& found, Duration took) const;
  [[nodiscard]] std::string reason_of(const etcd::CallEnd& failure) const;

  reactor::Loop& loop_;
  const config::Config& config_;
  EtcdLink& link_;
  const share::RuleBook& book_;
  etcd::Survey::Merge merge_;
  etcd::ShareKeys keys_;
  Rng rng_;
  std::vector<Round> rounds_;
  std::vector<Awaited> awaited_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
