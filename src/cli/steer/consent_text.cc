#include "cli/steer/consent_text.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>

#include "base/safe_text.h"
#include "cli/tasks/task_choice.h"

namespace shoal::cli {
namespace {

constexpr std::size_t kBackendsListedMax = 10;

std::string count_of_tasks(std::size_t count) { return std::to_string(count) + (count == 1 ? " task" : " tasks"); }

}  // namespace

std::string several_backends_warning(const SteerOptions& command, const std::vector<admin::Server>& servers,
                                     const std::vector<std::string>& tasks) {
  if (command.tags.empty() || !command.backend.empty() || command.wish == "ready") return {};
  std::map<std::string, std::set<std::string>> tasks_of;
  std::set<std::string> all;
  const TaskTable table(servers);
  for (const admin::Server& server : servers) {
    const std::string task = table.task_of(server);
    if (!std::binary_search(tasks.begin(), tasks.end(), task)) continue;
    tasks_of[server.pool].insert(task);
    all.insert(task);
  }
  // Do not warn if one backend contains all the selected tasks. They are then probably one application, which appears
  // in several backends only because it has several ports.
  const auto has_all = [&all](const auto& backend) { return backend.second.size() == all.size(); };
  if (all.empty() || std::any_of(tasks_of.begin(), tasks_of.end(), has_all)) return {};
  std::string out = "the tasks" + choice_text(command.tags, {}) + " belong to several backends: ";
  std::size_t listed = 0;
  for (const auto& [backend, its_tasks] : tasks_of) {
    if (listed > 0) out += ", ";
    if (++listed > kBackendsListedMax) {
      out += "and " + std::to_string(tasks_of.size() - kBackendsListedMax) + " more";
      break;
    }
    out += plain_text(backend) + " (" + count_of_tasks(its_tasks.size()) + ")";
  }
  return out + "; --backend selects one";
}

std::string consent_question(const SteerOptions& command, const std::vector<admin::Server>& servers,
                             const std::vector<std::string>& tasks) {
  std::string question = several_backends_warning(command, servers, tasks);
  if (!question.empty()) question = "shoal: " + question + "\n";
  for (const auto& [backend, its_tasks] : emptied_backends(servers, tasks)) {
    question += "shoal: this leaves the backend " + plain_text(backend) + " without a server; its requests will fail\n";
  }
  if (question.empty()) return {};
  const std::string whom = tasks.size() == 1 ? plain_text(tasks[0]) : count_of_tasks(tasks.size());
  question += command.stop ? "Stop " + whom : "Take " + whom + " out of rotation";
  return question + "? [y/N] ";
}

}  // namespace shoal::cli
