// Finds the tasks that `shoal renew` is about, and the control socket that leads to each.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "app/cli/control_client.h"
#include "base/result.h"
#include "cli/renew_text.h"
#include "cli/steer_options.h"

namespace shoal::app {

/// Sends one request to a task. An error's code is 1 if asking again cannot help.
[[nodiscard]] Result<admin::RenewReport> ask_about_renewal(const cli::TaskRenewal& task, admin::RenewAction action,
                                                           std::uint64_t id = 0);

/// Fills `tasks` and prints warnings about the choice, or returns why no task may be renewed.
[[nodiscard]] std::optional<cli::Outcome> find_tasks_to_renew(const cli::SteerOptions& choice,
                                                              const ControlClient& client,
                                                              std::vector<cli::TaskRenewal>& tasks);

/// Returns the task that listens at `socket`, or nothing if it is not a task or does not answer.
[[nodiscard]] std::optional<cli::TaskRenewal> task_at(const std::string& socket);

/// Returns true if the shoal at `socket` is older than `shoal renew`.
[[nodiscard]] bool lacks_renew(const std::string& socket);

}  // namespace shoal::app
