// OldTasks decides which tasks `shoal deploy` stops once the new version has passed, and notices if they return.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/deploy/deploy_tasks.h"
#include "cli/deploy/start_watch.h"

namespace shoal::cli {

class OldTasks {
 public:
  OldTasks() = default;
  /// `before` lists the tasks at the start of the deployment. A later version belongs to the next deployment.
  explicit OldTasks(const DeployTasks& before);

  /// Chooses the tasks to stop. Returns a note for each old task that has to keep running.
  [[nodiscard]] std::vector<std::string> choose(const DeployTasks& tasks);
  /// Returns the old tasks that something has started during the deployment, or after they were stopped.
  [[nodiscard]] std::vector<std::string> restarted(const DeployTasks& tasks, const StartWatch& watch) const;

  [[nodiscard]] const std::set<std::string>& versions() const { return versions_; }
  [[nodiscard]] const std::vector<std::string>& chosen() const { return chosen_; }

 private:
  std::set<std::string> versions_;
  std::vector<std::string> chosen_;  // This is sorted.
};

}  // namespace shoal::cli
