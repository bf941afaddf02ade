#include "cli/deploy/rollback_plan.h"

#include <algorithm>
#include <set>

#include "cli/share/share_answer.h"
#include "share/rule_memory.h"

namespace shoal::cli {
namespace {

const share::Share* share_to_roll_back(const share::Rule& rule) {
  const share::Share* newest = rule.whole();
  for (const share::Share& each : rule.shares) {
    if (each.amount > 0 && each.amount < share::kWhole) newest = &each;
  }
  return newest;
}

bool has_served_before(const share::RuleMemory& memory, const share::Share& bad, const DeployTask& task) {
  const share::VersionId id = share::version_id(bad.tag.view(), task.version);
  return memory.previous != 0 ? id == memory.previous : !memory.is_new(id);
}

/// Returns the versions that a rollback of the version `bad` can return to. They served before `bad` did, and still
/// have a healthy task. An empty string stands for the tasks without a version tag.
std::set<std::string> previous_versions(const DeploySnapshot& snapshot, const std::string& backend,
                                        const share::Rule& rule, const share::Share& bad,
                                        const share::RuleMemory& memory) {
  std::set<std::string> versions;
  for (const DeployTask& task : deploy_tasks(snapshot, backend, bad)) {
    if (!task.is_old() || !task.is_healthy) continue;
    share::Share named = bad;
    named.value.assign_cut(task.version);
    const bool has_served = has_served_before(memory, bad, task);
    if (bad.amount < share::kWhole ? task.has_share : has_served && rule.find(named) == nullptr) {
      versions.insert(task.version);
    }
  }
  return versions;
}

/// Returns the tasks of the previous version that an operator keeps out of rotation.
std::vector<std::string> previous_tasks_kept_out(const DeploySnapshot& snapshot, const std::string& backend,
                                                 const share::Share& bad, const share::RuleMemory& memory) {
  const TaskTable table(snapshot.cluster);
  const auto is_kept_out = [&backend](const ServerAtSidecar& each) {
    return each.server->pool == backend && each.server->by_hand;
  };
  std::vector<std::string> names;
  for (const DeployTask& task : deploy_tasks(snapshot, backend, bad)) {
    const bool is_previous = bad.amount < share::kWhole || has_served_before(memory, bad, task);
    const std::vector<ServerAtSidecar>& servers = table.row(task.name).servers;
    if (task.is_old() && is_previous && std::any_of(servers.begin(), servers.end(), is_kept_out))
      names.push_back(task.name);
  }
  return names;
}

}  // namespace

share::RuleMemory memory_of(const admin::ShareAnswer& answer) {
  return share::parse_memory(answer.memory.value_or("")).value_or(share::RuleMemory());
}

Result<share::Rule> plan_rollback(const DeploySnapshot& snapshot, const std::string& backend) {
  const share::Rule rule = rule_in_force(snapshot.shares, backend);
  if (rule.empty()) return Error{1, "the backend " + backend + " has no rule, so no previous version is known"};
  const share::RuleMemory memory = memory_of(snapshot.shares);
  const std::string deploy = "`shoal deploy " + backend + " " + std::string(rule.version_tag()) + "=VALUE";
  const auto rolled_back_already = [&deploy](const share::Share& version) {
    return Error{1, share::tag_text(version) + " is rolled back already; " + deploy + "` switches to another version"};
  };
  const share::Share* const bad = share_to_roll_back(rule);
  if (bad == nullptr) return rolled_back_already(rule.shares[rule.shares.size() - 1]);
  const std::set<std::string> versions = previous_versions(snapshot, backend, rule, *bad, memory);
  if (versions.empty()) {
    for (const share::Share& each : rule.shares) {
      const bool is_previous = share::version_id(each.tag.view(), each.value.view()) == memory.previous;
      if (is_previous && each.amount == 0) return rolled_back_already(each);
    }
    if (const auto names = previous_tasks_kept_out(snapshot, backend, *bad, memory); !names.empty()) {
      return Error{1, "the version before " + share::tag_text(*bad) +
                          " has no healthy task, because an operator keeps " + first_few_text(names) +
                          " out of rotation; run `shoal ready " + names[0] + "` first"};
    }
    return Error{1, "the version before " + share::tag_text(*bad) + " has no healthy task; start it with " + deploy +
                        " -- COMMAND`. A deployment with --keep-old leaves the previous version running"};
  }
  share::Rule change;
  share::Share previous;
  previous.amount = share::kWhole;
  if (bad->amount == share::kWhole && versions.size() == 1 &&
      share::parse_tag(std::string(bad->tag.view()) + "=" + *versions.begin(), previous).empty()) {
    change.shares.push_back(previous);
  }
  change.shares.push_back({bad->tag, bad->value, 0});
  return change;
}

std::set<std::string> other_backends_of(const DeploySnapshot& snapshot, const std::string& backend,
                                        const share::Share& version) {
  std::set<std::string> others;
  for (const DeployTask& task : deploy_tasks(snapshot, backend, version)) {
    if (task.is_new()) others.insert(task.served_backends.begin(), task.served_backends.end());
  }
  others.erase(backend);
  return others;
}

}  // namespace shoal::cli
