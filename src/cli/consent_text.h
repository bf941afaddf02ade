// What `shoal drain` and `maint` say before they do what is likely to be a slip. `tasks` must be sorted.
#pragma once

#include <string>
#include <vector>

#include "admin/servers.h"
#include "cli/steer_options.h"

namespace shoal::cli {

/// Returns a line if a tag without --backend has chosen tasks of different backends, otherwise nothing.
[[nodiscard]] std::string several_backends_warning(const SteerOptions& command,
                                                   const std::vector<admin::Server>& servers,
                                                   const std::vector<std::string>& tasks);

/// Returns the question to ask if the command would empty a backend, or reach several by a tag, otherwise nothing.
[[nodiscard]] std::string consent_question(const SteerOptions& command, const std::vector<admin::Server>& servers,
                                           const std::vector<std::string>& tasks);

}  // namespace shoal::cli
