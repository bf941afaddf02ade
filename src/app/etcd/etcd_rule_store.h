// EtcdRuleStore lets commands store traffic share rules and query the sidecars (the shoal processes beside HAProxy)
// through etcd. For each request it runs an etcd::Survey, which publishes a question and collects the sidecars'
// answers, and it turns failures into readable messages. It needs only an etcd connection, so it works in tasks,
// sidecars and standalone commands.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/control/share_service.h"
#include "app/etcd/etcd_link.h"
#include "base/rng.h"
#include "config/config.h"
#include "etcd/haproxy_lookup.h"
#include "etcd/share_keys.h"
#include "etcd/survey.h"
#include "reactor/loop.h"
#include "share/rule_book.h"

namespace shoal::app {

// This question asks how a sidecar splits a backend's traffic. The backend's name follows the prefix, and the answer is
// an admin::SidecarShares.
inline constexpr std::string_view kSharesQuestion = "shares:";
// The answer to this question is a list with a single admin::SidecarServers.
inline constexpr std::string_view kServersQuestion = "servers";
/// This question only informs the sidecars of the progress of `shoal rollout`. The JSON of an admin::ShareRequest
/// follows the prefix. A sidecar sends an empty answer, whether or not its version supports the question.
inline constexpr std::string_view kRolloutQuestion = "rollout:";

class EtcdRuleStore final : public RuleStore, public HaproxyStore {
 public:
  // At most this many surveys run at once, and as many lookups of the HAProxies. Each uses one etcd call. The value
  // matches ShareService::kCommandsMax.
  static constexpr std::size_t kRoundsMax = 8;
  static constexpr std::size_t kCallsMax = 2 * kRoundsMax;

  /// `link` must have been opened with capacity for kCallsMax extra calls. `merge` adds a rule to `book`. All
  /// references must outlive this object, which must stay alive until the event loop stops.
  EtcdRuleStore(reactor::Loop& loop, const config::Config& config, EtcdLink& link, const share::RuleBook& book,
                etcd::Survey::Merge merge);
  /// Uses the rules of `share_service`, and registers this object as its RuleStore and HaproxyStore.
  EtcdRuleStore(reactor::Loop& loop, const config::Config& config, EtcdLink& link, ShareService& share_service);

  void ask(std::string_view backend, const share::VersionedRule* rule, std::function<void(Result)> done) override;
  void ask_servers(std::vector<std::string> skipped, std::function<void(Lists)> done) override;
  void tell_release(const admin::ShareRequest& request, std::function<void()> done) override;
  void ask_for_reports(std::string request, std::vector<std::string> skipped,
                       std::function<void(const Replies&)> done) override;
  void list_haproxies(std::string dismissed, HaproxyStore::Done done) override;

  struct Answers {
    std::string error;  // If the sidecars could not be queried, this gives the reason and the fix.
    std::vector<etcd::Survey::Sidecar> sidecars;
    bool is_forbidden = false;  // True if the error is that etcd has denied the permission.
  };
  /// Sends `question` to all sidecars except those in `skipped`. Calls `done` once, asynchronously, within 3 s.
  void ask_each(std::string question, std::vector<std::string> skipped, std::function<void(const Answers&)> done);

 private:
  using Done = std::function<void(const etcd::Survey::Result&)>;
  struct Round {
    std::unique_ptr<etcd::Survey> survey;  // This is null if the survey could not be started.
    etcd::CallEnd refusal;                 // If `survey` is null, this gives the reason.
    Done done;
  };
  struct Lookup {
    std::unique_ptr<etcd::HaproxyLookup> lookup;
    HaproxyStore::Done done;
  };
  void begin(etcd::Survey::Options options, Done done);
  void settle();
  void settle_lookups();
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
  std::vector<Lookup> lookups_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
