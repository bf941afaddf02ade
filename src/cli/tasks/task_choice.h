// Selects the `shoal task` processes that a command applies to, by name, tag and backend. These functions do no I/O.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "admin/servers.h"
#include "admin/shares.h"
#include "cli/steer/steer_options.h"
#include "cli/tasks/task_table.h"

namespace shoal::cli {

/// Returns true if `tags` match every NAME=PATTERN in `wanted`. A missing tag matches only the empty pattern, not `*`.
[[nodiscard]] bool has_all_tags(const admin::TagPairs& tags, const std::vector<std::string>& wanted);
/// Returns a text such as " with version=v2 in the backend web". The part for an empty argument is left out.
[[nodiscard]] std::string choice_text(const std::vector<std::string>& tags, const std::string& backend);

struct TaskChoice {
  std::vector<std::string> tasks;   // The names are sorted and unique.
  std::vector<std::string> errors;  // If there is any error, the command must change nothing.
  std::vector<std::string> warnings;
};
/// Selects the tasks for `shoal drain`, `maint` or `ready`. `servers` may combine the lists of several sidecars.
/// `shares` holds the sidecars' traffic-splitting rules and default backends, and may be empty.
[[nodiscard]] TaskChoice choose_tasks(const SteerOptions& command, const std::vector<admin::Member>& members,
                                      const std::vector<admin::Server>& servers,
                                      const std::vector<admin::SidecarShares>& shares);

/// Returns those of the backend's `tasks` whose version is set to get 0% of its requests, provided that one of the
/// tasks has a version with more. Only the rule and the tags count, because a maintenance or a restart changes the
/// servers' states but not which version a rollback needs. Backup servers are ignored.
[[nodiscard]] std::set<std::string> tasks_on_standby(const std::string& backend, const std::vector<std::string>& tasks,
                                                     const TaskTable& table, const admin::ShareAnswer& shares);

/// Returns the backends that would have no server left if `names` were taken out of rotation, each with the tasks that
/// it would lose. `names` holds the names of nodes, units or servers, and must be sorted. Finds nothing if `servers`
/// was reported by a task, which lists only its own servers.
[[nodiscard]] std::map<std::string, std::set<std::string>> emptied_backends(const std::vector<admin::Server>& servers,
                                                                            const std::vector<std::string>& names);
/// Returns one warning for each backend that emptied_backends() finds. A warning suggests `shoal ready` unless the
/// command stops the tasks, because a stop cannot be undone.
[[nodiscard]] std::vector<std::string> last_server_warnings(const std::vector<admin::Server>& servers,
                                                            const std::vector<std::string>& names, bool stops_tasks);

}  // namespace shoal::cli
