#include "cli/deploy/deploy_tasks.h"

#include <algorithm>
#include <charconv>

#include "base/words.h"
#include "cli/control_text.h"
#include "cli/share/share_answer.h"

namespace shoal::cli {
namespace {

class TaskMerger {
 public:
  TaskMerger(const DeploySnapshot& snapshot, const std::string& backend, const share::Share& tag)
      : snapshot_(snapshot), backend_(backend), tag_(tag), rule_(rule_in_force(snapshot.shares, backend)) {}

  DeployTasks merge() {
    const TaskTable table(snapshot_.cluster);
    for (const auto& [name, row] : table.rows()) {
      for (const ServerAtSidecar& each : row.servers) add_server(name, *each.server);
      if (row.member != nullptr) add_member(*row.member);
    }
    for (DeployTask& task : tasks_) {
      task.is_in_backend = task.backends.contains(backend_);
      if (accepted_.contains(task.name)) task.refusal.clear();
    }
    return std::move(tasks_);
  }

 private:
  /// Creates or updates the task's entry. Skips the task and returns null if it is still waiting for its version tag
  /// from ECS, because there is no telling yet whether it is an old or a new task.
  DeployTask* add(const std::string& name, const admin::TagPairs& tags) {
    const auto value_of = [&tags](std::string_view key) {
      const auto found = std::find_if(tags.begin(), tags.end(), [key](const auto& tag) { return tag.first == key; });
      return found == tags.end() ? std::string_view() : std::string_view(found->second);
    };
    if (share::is_pending(tag_.tag.view(), value_of(share::kPendingTag))) return nullptr;
    if (tasks_.empty() || tasks_.back().name != name) tasks_.emplace_back();
    DeployTask& task = tasks_.back();
    task.name = name;
    task.version = value_of(tag_.tag.view());
    task.has_new_tag = task.version == tag_.value.view();
    task.failure = value_of(admin::kFailureTag);
    const std::string_view before = value_of(admin::kBeforeTag);
    std::from_chars(before.data(), before.data() + before.size(), task.before_limit_s);
    task.crashes = value_of(share::kCrashesTag);
    task.has_share = rule_.wanted(rule_.side_of(value_of)) > 0 && value_of("wish").empty();
    return &task;
  }

  void add_server(const std::string& name, const admin::Server& server) {
    if ((server.node.empty() && server.key.empty()) || server.state == admin::ServerState::kGone) return;
    DeployTask* const task = add(name, server.tags.value_or(admin::TagPairs()));
    if (task == nullptr) return;
    task->runs = true;
    task->backends.insert(server.pool);
    if (server.proxies_in_rotation + server.proxies_excused + server.backup > 0) {
      task->served_backends.insert(server.pool);
    }
    if (server.pool != backend_) return;
    task->is_backup = task->is_backup || server.backup > 0;
    task->gets_requests = task->gets_requests || server.proxies_in_rotation > 0;
    task->is_healthy = task->is_healthy || server.state == admin::ServerState::kServing ||
                       server.state == admin::ServerState::kStandby;
    if (server.state == admin::ServerState::kRefused) {
      task->refusal = server.reason;
    } else {
      accepted_.insert(name);
    }
  }

  void add_member(const admin::Member& member) {
    DeployTask* const task = add(member.name, member.tags);
    if (task == nullptr) return;
    task->is_member = true;
    // Gossip can wrongly declare a task failed, so the task counts as running while a sidecar finds it healthy.
    task->runs = member.status == admin::MemberState::kAlive ||
                 (member.status == admin::MemberState::kFailed && task->is_healthy);
    std::string_view listed = tag_of(member, admin::kBackendsTag);
    for (std::string_view name = take_word(listed); !name.empty(); name = take_word(listed)) {
      task->backends.insert(name == admin::kDefaultBackend ? default_backend() : std::string(name));
    }
  }

  /// Returns the backend of tasks that name none. If the sidecars' defaults differ, prefers the backend being deployed.
  [[nodiscard]] std::string default_backend() const {
    std::string name(admin::kDefaultBackend);
    for (const admin::SidecarShares& sidecar : snapshot_.shares.sidecars) {
      if (name != backend_) name = sidecar.default_backend.value_or(name);
    }
    return name;
  }

  const DeploySnapshot& snapshot_;
  const std::string& backend_;
  const share::Share& tag_;
  const share::Rule rule_;
  DeployTasks tasks_;
  std::set<std::string> accepted_;  // Each of these tasks is accepted by at least one sidecar.
};

}  // namespace

DeployTasks deploy_tasks(const DeploySnapshot& snapshot, const std::string& backend, const share::Share& tag) {
  return TaskMerger(snapshot, backend, tag).merge();
}

const DeployTask* find_task(const DeployTasks& tasks, const std::string& name) {
  const auto is_before = [](const DeployTask& task, const std::string& other) { return task.name < other; };
  const auto found = std::lower_bound(tasks.begin(), tasks.end(), name, is_before);
  return found != tasks.end() && found->name == name ? &*found : nullptr;
}

std::vector<std::string> names_where(const DeployTasks& tasks, bool (*fits)(const DeployTask&)) {
  std::vector<std::string> names;
  for (const DeployTask& task : tasks) {
    if (fits(task)) names.push_back(task.name);
  }
  return names;
}

std::uint32_t count_where(const DeployTasks& tasks, bool (*fits)(const DeployTask&)) {
  return static_cast<std::uint32_t>(std::count_if(tasks.begin(), tasks.end(), fits));
}

std::string tasks_text(std::size_t count) { return std::to_string(count) + (count == 1 ? " task" : " tasks"); }

std::string first_few_text(const std::vector<std::string>& items, const char* separator) {
  constexpr std::size_t kShownMost = 5;
  std::string text;
  for (std::size_t i = 0; i < std::min(items.size(), kShownMost); ++i) {
    text.append(i == 0 ? "" : separator).append(items[i]);
  }
  if (items.size() <= kShownMost) return text;
  return text + separator + "and " + std::to_string(items.size() - kShownMost) + " more";
}

}  // namespace shoal::cli
