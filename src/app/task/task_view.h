// A task as it shows itself: `shoal health`, `shoal status`, and one line for a service manager.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "app/control/role_view.h"
#include "app/task/announcements.h"
#include "app/worker/worker.h"
#include "base/containers.h"
#include "config/config.h"
#include "task/supervisor.h"

namespace shoal::app {

/// "ready", "draining"...
[[nodiscard]] std::string_view to_text(task::Supervisor::State state);

/// `runs`: some process of the worker does.
[[nodiscard]] admin::WorkerPhase worker_phase_of(task::Supervisor::State state, bool runs);

class TaskView final : public RoleView {
 public:
  struct Facts {
    admin::WorkerPhase worker = admin::WorkerPhase::kNone;
    bool stopping = false;  // A stop was asked for.
    admin::Registered registered = admin::Registered::kUnasked;
    std::string_view etcd_trouble;  // Borrowed until the next turn.
    std::string_view worker_fault;  // Why it is unhealthy or not ready; may be empty. Likewise.
    bool has_wish = false;          // `shoal drain` or `shoal maint`.
    std::uint64_t drains_cut = 0;
    std::uint64_t requests_cut = 0;
  };
  /// What the app knows. `facts` is asked at each turn and allocates nothing; `fill` sets all of TaskStatus but what
  /// the sidecars have answered.
  struct Source {
    std::function<Facts()> facts;
    std::function<void(Instant now, admin::TaskStatus& out)> fill;
    std::function<const diagnosis::WorkerTrouble&()> worker_trouble;  // Of one that is not ready yet.
    std::function<std::string()> name;                                // Of this node, as the cluster knows it.
  };

  TaskView(Announcements& announcements, const config::Config& config, Source source);

  /// For a service manager: what has changed since the last call, as one line; empty when nothing has.
  [[nodiscard]] std::string_view take_line();

  void observe(Instant now) override;
  void refresh(Instant now, Instant since) override;
  [[nodiscard]] bool is_fresh(Instant since) const override { return announcements_.is_confirmed(since); }
  [[nodiscard]] bool health_is_open() const override;
  [[nodiscard]] admin::Health health(Instant now) const override;
  [[nodiscard]] admin::Health ready(Instant now, Instant since) const override;
  void fill(Instant now, Instant since, admin::Status& out) const override;
  void refresh_servers(Instant now, Instant since) override { refresh(now, since); }
  [[nodiscard]] bool has_fresh_servers(Instant since) const override { return is_fresh(since); }
  [[nodiscard]] std::vector<admin::Server> servers(Instant now) const override;
  void find_trouble(Instant now, Instant since, std::vector<admin::Finding>& out) const override;
  void measure(Instant now, admin::Exposition& out) const override;

 private:
  [[nodiscard]] bool counts_proxies(const Facts& facts) const;
  [[nodiscard]] bool is_out_by_hand() const;
  [[nodiscard]] admin::Blockers blockers() const;
  [[nodiscard]] admin::TaskFacts task_facts(Instant since, std::string& why_not) const;
  [[nodiscard]] std::string why_not(Instant since) const;
  [[nodiscard]] std::string why_not(const Announcements::Backend& backend, Instant since) const;
  [[nodiscard]] std::vector<admin::Server> servers_of(const admin::TaskStatus& task, bool also_of_gone,
                                                      Instant since = {}) const;
  [[nodiscard]] admin::Finding worker_finding(const Facts& facts, const std::string& seen) const;
  [[nodiscard]] admin::Finding rotation_finding(Instant now, Instant since, const Facts& facts,
                                                const std::string& seen) const;
  void find_unreachable(std::vector<admin::Finding>& out) const;
  void find_open_ports(const admin::TaskStatus& task, std::vector<admin::Finding>& out) const;

  Announcements& announcements_;
  Source source_;
  admin::TaskHealth health_;
  const bool is_local_;
  // What the line was made from.
  Facts shown_;
  std::uint32_t shown_proxies_ = 0;
  bool is_shown_ = false;
  FixedString<160> line_;
};

}  // namespace shoal::app
