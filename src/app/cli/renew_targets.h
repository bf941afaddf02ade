// Finds the tasks that `shoal renew` applies to, and the control socket through which each task can be reached. A task
// is a `shoal task` process, which runs one of the user's servers.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "app/cli/client/client.h"
#include "base/result.h"
#include "cli/renew/renew_text.h"
#include "cli/steer/steer_options.h"

namespace shoal::app {

/// Sends one request to `task`, through the client's shoal. Error::code is 1 if a retry cannot help.
[[nodiscard]] Result<admin::RenewReport> ask_about_renewal(Client& client, const std::string& task,
                                                           admin::RenewAction action, std::uint64_t id = 0);

/// Fills `tasks` and prints any warnings about the selection. Returns nullopt on success, or a failed outcome if the
/// command must not proceed.
[[nodiscard]] std::optional<cli::Outcome> find_tasks_to_renew(const cli::SteerOptions& choice, Client& client,
                                                              std::vector<cli::TaskRenewal>& tasks);

/// Begins a reload that brings the variables of the task's unit, as admin::encode_variables() has written them.
[[nodiscard]] Result<admin::RenewReport> ask_to_reload(Client& client, const std::string& task, std::uint64_t id,
                                                       std::string_view variables);

}  // namespace shoal::app
