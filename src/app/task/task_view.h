// A task as it shows itself: `shoal health`, `shoal status`, and one line for a service manager.
#pragma once

#include <functional>
#include <string_view>

#include "app/control/role_view.h"
#include "app/task/announcements.h"
#include "app/worker/worker.h"
#include "config/config.h"
#include "status/task/task_findings.h"
#include "status/task/task_line.h"
#include "status/task/task_report.h"

namespace shoal::app {

class TaskView final : public RoleView {
 public:
  /// What the app knows. `facts` is asked at each turn and allocates nothing; `fill` sets all of TaskStatus but what
  /// the sidecars have answered.
  struct Source {
    std::function<status::TaskCondition()> facts;
    std::function<void(Instant now, admin::TaskStatus& out)> fill;
    std::function<const status::WorkerTrouble&()> worker_trouble;  // Of one that is not ready yet.
    std::function<std::vector<status::WorkerTrouble>()> open_ports;
    std::function<void()> recheck;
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
  void recheck() override { source_.recheck(); }
  void measure(Instant now, admin::Exposition& out) const override;

 private:
  [[nodiscard]] status::TaskReport report() const;
  [[nodiscard]] admin::TaskStatus own_status(Instant now) const;

  Announcements& announcements_;
  const config::Etcd& etcd_;
  Source source_;
  admin::TaskHealth health_;
  const status::JoinSetup join_;
  status::TaskLine line_;
};

}  // namespace shoal::app
