// Checks, before `shoal deploy` changes anything, the conditions that the cluster's state can show. A task is one
// instance of the user's server, and a rule gives each version's tasks a share of the backend's requests.
#pragma once

#include <cstdint>
#include <string>

#include "cli/deploy/deploy_options.h"
#include "cli/deploy/deploy_tasks.h"

namespace shoal::cli {

/// Returns true if the version is rolled back, and no deployment has begun to start it anew.
[[nodiscard]] bool is_rejected(const admin::ShareAnswer& answer, const DeployOptions& options);

/// Returns true if the backend's latest deployment is of this version, and has not judged it yet.
[[nodiscard]] bool is_unjudged(const admin::ShareAnswer& answer, const DeployOptions& options);

/// Returns why the running tasks with the new tag must not be taken for the tasks that the user's command would start,
/// or "" if they may. `count` is the number of new tasks that are needed.
[[nodiscard]] std::string why_tag_is_used(const DeployOptions& options, const admin::ShareAnswer& answer,
                                          const DeployTasks& tasks, std::uint32_t count);

/// Returns why the switch could not be made in the steps of --steps, or "" if it could.
[[nodiscard]] std::string why_no_steps(const DeployOptions& options, const admin::ShareAnswer& answer,
                                       const DeployTasks& tasks);

/// A deployment leaves these marks in the memory of the backend's rule.
enum class DeployMark : std::uint8_t {
  kNone,
  kStarting,  // The deployment is about to start its tasks, or to wait for them.
  kSwitched,  // The deployment has switched, and could not leave a mark earlier.
  kPassed,    // The version has passed its probation.
  kRejected,  // The deployment has failed, so its version counts as rolled back.
};
/// Returns the memory of the rule in `answer` with the mark added, in the form of share::to_text().
[[nodiscard]] std::string marked_memory(const admin::ShareAnswer& answer, const DeployOptions& options,
                                        DeployMark mark);

}  // namespace shoal::cli
