// Answers `health`, `ready`, `status` and `servers`. What is known is answered at once; what others have to confirm
// waits for them, kConfirmMost at the longest, and is then answered with what is known.
// A fault is reported only if it is found twice, with another try in between: its cause may have been mended.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "admin/api_dispatcher.h"
#include "app/control/haproxy_directory.h"
#include "app/control/role_view.h"
#include "app/gossip/gossip_driver.h"
#include "base/containers.h"
#include "reactor/loop.h"
#include "reactor/net/unix_listener.h"

namespace shoal::app {

class StatusDesk {
 public:
  /// Well below what a health check waits for its answer.
  static constexpr Duration kConfirmMost = 500ms;
  /// What was confirmed so lately is not asked again: several may ask at once.
  static constexpr Duration kFreshFor = 200ms;
  static constexpr Duration kSecondLookAfter = 150ms;

  using OnServers = std::function<void(std::vector<admin::Server>)>;
  using OnFindings = std::function<void(std::vector<admin::Finding>)>;

  /// Handles the endpoints for health, status and findings. All arguments must outlive the desk.
  StatusDesk(reactor::Loop& loop, const config::Config& config, GossipDriver& gossip, RoleView& view,
             HaproxyDirectory& haproxies, admin::ApiDispatcher& api);

  // Each of these calls `done` once, inside the call or later.
  void list_servers(OnServers done);
  void find_trouble(OnFindings done);
  /// Sets the finding about http.bind, which is reported until it is set to nullopt.
  void set_http_finding(std::optional<admin::Finding> finding) { http_finding_ = std::move(finding); }

 private:
  enum class Question : std::uint8_t { kHealth, kReady, kStatus, kServers, kFindings };
  struct Waiting {
    Question question = Question::kHealth;
    /// Answers any question but kFindings, by what others have confirmed since the given time.
    std::function<void(Instant since)> answer;
    OnFindings on_findings;
    Instant since{};
    Instant until{};
    Instant second_look_at = kNever;
    bool has_looked = false;
  };

  void ask(Waiting asked);
  void settle();
  [[nodiscard]] bool is_over(const Waiting& waiting) const;
  /// True if it has been answered.
  [[nodiscard]] bool advance(Waiting& waiting);
  [[nodiscard]] bool look_for_trouble(Waiting& waiting);
  void answer(const Waiting& waiting);
  void deliver_findings(const Waiting& waiting, std::vector<admin::Finding> found);
  [[nodiscard]] admin::Health health() const;
  [[nodiscard]] admin::Health ready(Instant since) const;
  [[nodiscard]] admin::Status status(Instant since) const;

  reactor::Loop& loop_;
  const config::Config& config_;
  GossipDriver& gossip_;
  RoleView& view_;
  const Instant started_;
  InlineVector<Waiting, reactor::UnixListener::kConnectionsMax> waiting_;
  reactor::Timer timer_;
  std::optional<admin::Finding> http_finding_;
};

}  // namespace shoal::app
