#include "cli/deploy/deploy_checks.h"

#include <algorithm>

#include "base/safe_text.h"
#include "cli/deploy/rollback_plan.h"
#include "cli/share/share_answer.h"
#include "share/deployment_record.h"
#include "share/rule_memory.h"

namespace shoal::cli {
namespace {

/// Returns the new version's bit for RuleMemory::rolled_back if the rule gives that version 0%, and otherwise 0.
std::uint8_t bit_at_zero(const admin::ShareAnswer& answer, const DeployOptions& options) {
  const share::Rule rule = rule_in_force(answer, options.backend);
  const share::Share* const own = rule.find(options.tag);
  return own != nullptr && own->amount == 0 ? share::side_bit(rule.position_of(*own)) : std::uint8_t{0};
}

}  // namespace

bool is_rejected(const admin::ShareAnswer& answer, const DeployOptions& options) {
  const share::RuleMemory memory = memory_of(answer);
  return (memory.rolled_back & bit_at_zero(answer, options)) != 0 &&
         !share::DeploymentRecord(memory.deployment).is_starting(options.tag);
}

bool is_unjudged(const admin::ShareAnswer& answer, const DeployOptions& options) {
  return share::DeploymentRecord(memory_of(answer).deployment).is_unjudged(options.tag);
}

std::string why_tag_is_used(const DeployOptions& options, const admin::ShareAnswer& answer, const DeployTasks& tasks,
                            std::uint32_t count) {
  if (options.command.empty()) return {};
  const std::string tag = share::tag_text(options.tag);
  const std::string without_command = "`shoal deploy " + options.backend + " " + tag + "` without a command";
  if (is_rejected(answer, options)) {
    const auto left = names_where(tasks, [](const DeployTask& task) { return task.is_new() && task.is_healthy; });
    if (left.empty()) return {};
    return tag + " is rolled back, and its tasks still run (" + first_few_text(left) +
           "); give this release a new value, or first stop them in their service manager or with `shoal drain "
           "--backend " +
           options.backend + " --tag " + tag + " --stop`. To switch to these very tasks, run " + without_command;
  }
  const std::uint32_t running = count_where(tasks, [](const DeployTask& task) { return task.is_viable(); });
  const auto is_chosen_old = [](const DeployTask& task) { return task.is_old() && task.has_share; };
  const auto is_chosen_new = [](const DeployTask& task) { return task.is_new() && task.has_share; };
  // Running tasks are expected if the switch is still to come, as for a return to a version on standby, or a canary.
  if (running < count || count_where(tasks, is_chosen_new) == 0 || count_where(tasks, is_chosen_old) > 0) return {};
  const share::DeploymentRecord record(memory_of(answer).deployment);
  if (record.is_of(options.tag) && record.has_command(options.command)) return {};
  return tag + " serves already with " + tasks_text(running) +
         (record.is_of(options.tag) ? " that another command has started" : "") +
         ", so this command would not be run; give this release a new value, or use `shoal renew`. To finish a "
         "deployment with the running tasks, run " +
         without_command;
}

std::string why_no_steps(const DeployOptions& options, const admin::ShareAnswer& answer, const DeployTasks& tasks) {
  const auto is_compared = [](const DeployTask& task) { return task.is_old() && task.is_healthy; };
  if (!options.has_steps || count_where(tasks, is_compared) == 0) return {};
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, options.backend);
    if (shares == nullptr || shares->is_counted) continue;
    return "--steps judges by requests, and " + plain_text(sidecar.name) +
           " cannot count them; that requires a running HAProxy with a runtime socket, and at most 5,000 servers";
  }
  return {};
}

std::string marked_memory(const admin::ShareAnswer& answer, const DeployOptions& options, DeployMark mark) {
  share::RuleMemory memory = memory_of(answer);
  share::DeploymentRecord record(memory.deployment);
  const bool was_unjudged = record.is_unjudged(options.tag);
  if (mark == DeployMark::kStarting || mark == DeployMark::kSwitched) {
    // A run without a command may be finishing a deployment that had one, and then keeps that deployment's command.
    if (!options.command.empty() || !record.is_of(options.tag)) record = record.next(options.tag, options.command);
    // A run that finds its version at 100% must not put it on probation anew.
    const share::Rule rule = rule_in_force(answer, options.backend);
    const bool has_all = rule.whole() != nullptr && rule.whole()->has_tag_of(options.tag);
    if (was_unjudged || !has_all || mark == DeployMark::kSwitched) record = record.opened();
  } else if (mark != DeployMark::kNone && (was_unjudged || record.is_starting(options.tag))) {
    record = record.ended();
  }
  if (mark == DeployMark::kRejected) memory.rolled_back |= bit_at_zero(answer, options);
  memory.deployment = record.packed();
  return share::to_text(memory);
}

}  // namespace shoal::cli
