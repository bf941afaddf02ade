// Answers `health`, `ready`, `status` and `servers`. What is known is answered at once; what others have to confirm
// waits for them, kConfirmMost at the longest, and is then answered with what is known.
// A fault is reported only if it is found twice, with another try in between: its cause may have been mended.
#pragma once

#include <cstdint>
#include <functional>

#include "admin/routes.h"
#include "app/control/role_view.h"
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

  /// Each answers a request by its ref. All must outlive the desk.
  struct Answers {
    std::function<void(std::uint64_t, const admin::Health&)> health;
    std::function<void(std::uint64_t, const admin::Status&)> status;
    std::function<void(std::uint64_t, const std::vector<admin::Server>&)> servers;
    std::function<void(std::uint64_t, std::vector<admin::Finding>)> findings;
  };
  StatusDesk(reactor::Loop& loop, RoleView& view, Answers answers);

  /// `operation` is kHealth, kReady, kStatus, kServers or kFindings.
  void ask(std::uint64_t ref, admin::Operation operation);

 private:
  struct Waiting {
    std::uint64_t ref = 0;
    admin::Operation operation = admin::Operation::kHealth;
    Instant since{};
    Instant until{};
    Instant second_look_at = kNever;
    bool has_looked = false;
  };

  void settle();
  [[nodiscard]] bool is_over(const Waiting& waiting) const;
  /// True if it has been answered.
  [[nodiscard]] bool advance(Waiting& waiting);
  [[nodiscard]] bool look_for_trouble(Waiting& waiting);
  void answer(const Waiting& waiting);

  reactor::Loop& loop_;
  RoleView& view_;
  Answers answers_;
  InlineVector<Waiting, reactor::UnixListener::kConnectionsMax> waiting_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
