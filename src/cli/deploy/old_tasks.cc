#include "cli/deploy/old_tasks.h"

#include <algorithm>

namespace shoal::cli {

OldTasks::OldTasks(const DeployTasks& before) {
  for (const DeployTask& task : before) {
    if (task.is_old()) versions_.insert(task.version);
  }
}

std::vector<std::string> OldTasks::choose(const DeployTasks& tasks) {
  std::set<std::string> taken_over;
  for (const DeployTask& task : tasks) {
    if (task.is_new()) taken_over.insert(task.served_backends.begin(), task.served_backends.end());
  }
  std::vector<std::string> notes;
  for (const DeployTask& task : tasks) {
    if (!task.runs || !task.is_in_backend || task.has_new_tag) continue;
    const auto needed = std::find_if(task.backends.begin(), task.backends.end(),
                                     [&taken_over](const std::string& name) { return !taken_over.contains(name); });
    if (task.is_backup) {
      notes.push_back(task.name + " keeps running, because it is a backup; any sticky clients that it has stay on it");
    } else if (needed != task.backends.end()) {
      notes.push_back(task.name + " keeps running, because no new task serves its other backend " + *needed);
    } else if (versions_.contains(task.version)) {
      chosen_.push_back(task.name);
    }
  }
  return notes;
}

std::vector<std::string> OldTasks::restarted(const DeployTasks& tasks, const StartWatch& watch) const {
  std::vector<std::string> names;
  for (const DeployTask& task : tasks) {
    if (!task.is_old() || !task.is_member || !versions_.contains(task.version)) continue;
    if (std::binary_search(chosen_.begin(), chosen_.end(), task.name) || watch.is_newcomer(task)) {
      names.push_back(task.name);
    }
  }
  return names;
}

}  // namespace shoal::cli
