// World holds one backend with its tasks and its proxy, lets the time pass, and causes the scenario's disturbance.
#pragma once

#include <deque>
#include <string>

#include "cli/tasks/task_table.h"
#include "sim/changes/task.h"

namespace shoal::test::changes {

class World {
 public:
  /// Starts the old tasks, and lets them serve for a while. The command begins next.
  World(const Scenario& its_scenario, Rng rng);

  [[nodiscard]] Instant now() const { return proxy.now(); }
  void pass(Duration time);
  void start_task(int version);
  /// REQUIRES: there is such a task.
  [[nodiscard]] Task& task(const std::string& name);
  [[nodiscard]] cli::ClusterSnapshot cluster();

  /// Returns true once, when the deployment is to be interrupted.
  [[nodiscard]] bool take_interruption();
  [[nodiscard]] Instant began_at() const { return began_at_; }
  [[nodiscard]] Instant disturbed_at() const { return began_at_ + scenario.disturbed_after; }
  /// Adds a line to the story of the run.
  void note(const std::string& line);

  const Scenario& scenario;
  Application application;
  Proxy proxy;
  std::deque<Task> tasks;
  std::string story;

 private:
  void disturb();

  Rng rng_;
  Instant began_at_;
  bool is_disturbed_ = false;
  bool has_recovered_ = false;
};

}  // namespace shoal::test::changes
