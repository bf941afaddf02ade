// RouteChange announces the routes that a reload gives a running task, and asks the proxies what has become of them.
//
// Changed routes are announced as a trial, during which the proxies keep the former protection too. The trial ends when
// the caller says that the routes are final. The proxies then remove the routes that the task has given up.
#pragma once

#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "app/control/gossip_control.h"
#include "app/task/task_parts.h"
#include "change/task_reload.h"

namespace shoal::app {

class RouteChange final : public change::Routes {
 public:
  using Backends = change::Backends;

  /// `is_served` returns true if the proxies should know the task as ready. `on_idle` is called when is_busy() becomes
  /// false. This object must stay alive until the event loop stops.
  RouteChange(const TaskParts& task, GossipControl& control, std::function<bool()> is_served,
              std::function<void()> on_idle);

  void propose(const Backends& wanted) override;
  void follow(const Backends& wanted, bool is_final) override;

  [[nodiscard]] bool is_busy() const override { return step_ != Step::kIdle; }
  [[nodiscard]] bool is_on_trial() const override { return !on_trial_.empty(); }
  [[nodiscard]] const Outcome& outcome() const override { return outcome_; }
  [[nodiscard]] const Backends& announced() const override { return announced_; }

 private:
  enum class Step : std::uint8_t { kIdle, kProposing, kTrying, kEnding };

  void announce(std::size_t backend, bool is_on_trial);
  void begin(Step step, const Backends& routes, const std::set<std::size_t>& backends);
  void ask();
  void on_reports(const admin::ClusterReport& reports);
  /// Returns why this sidecar's report does not complete the step, or an empty string.
  [[nodiscard]] std::string obstacle_in(const admin::SidecarReport& report) const;
  void note_remains(const admin::SidecarReport& report);
  void finish(std::string fault);

  const TaskParts& task_;
  GossipControl& control_;
  std::function<bool()> is_served_;
  std::function<void()> on_idle_;
  reactor::Timer timer_;
  Backends announced_;
  std::set<std::size_t> on_trial_;  // These are indexes into `announced_`.
  std::set<std::string> tried_;     // The task has claimed these routes since the trial began.
  Step step_ = Step::kIdle;
  Backends unasked_;  // The proxies are asked about the last one first.
  Instant deadline_{};
  std::uint64_t round_ = 0;  // Reports that were requested in an earlier round are ignored.
  Outcome outcome_;
};

}  // namespace shoal::app
