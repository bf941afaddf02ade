// Which tasks a command is about, by names, tags and backend. Nobody is asked here.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "admin/servers.h"
#include "admin/shares.h"
#include "cli/steer_options.h"

namespace shoal::cli {

/// `wanted`: NAME=PATTERN each. A tag that is not there fits only the empty pattern, and not `*`.
[[nodiscard]] bool has_all_tags(const admin::TagPairs& tags, const std::vector<std::string>& wanted);
/// For rows without tags, as older sidecars tell them.
void add_tags_of_members(std::vector<admin::Server>& servers, const std::vector<admin::Member>& members);
/// For a task without gossip, which sidecars know only by its keys in etcd.
void set_node_of_keys(std::vector<admin::Server>& servers, const std::string& node);

/// The node, else the key in etcd, else the server.
[[nodiscard]] const std::string& task_name_of(const admin::Server& server);
[[nodiscard]] bool is_living_task(const admin::Member& member);
/// " with version=v2 in the backend web", or less.
[[nodiscard]] std::string choice_text(const std::vector<std::string>& tags, const std::string& backend);

struct TaskChoice {
  std::vector<std::string> tasks;   // Sorted, each once.
  std::vector<std::string> errors;  // If there is any, nothing is to be changed.
  std::vector<std::string> warnings;
};
/// For drain, maint and ready. `servers` may hold the lists of several sidecars. `shares`: what they say of
/// their rules and their default backends, if anything.
[[nodiscard]] TaskChoice choose_tasks(const SteerOptions& command, const std::vector<admin::Member>& members,
                                      const std::vector<admin::Server>& servers,
                                      const std::vector<admin::SidecarShares>& shares);

/// Returns the tasks that the backend's rule keeps at 0% while a version with a share serves. Backups do not count.
[[nodiscard]] std::set<std::string> tasks_on_standby(const std::string& backend,
                                                     const std::vector<admin::Server>& servers,
                                                     const std::vector<admin::SidecarShares>& shares);

/// Returns the backends that have no server left once `names` are out of rotation, each with the tasks that it loses.
/// `names` are sorted, and those of nodes or servers.
[[nodiscard]] std::map<std::string, std::set<std::string>> emptied_backends(const std::vector<admin::Server>& servers,
                                                                            const std::vector<std::string>& names);
/// Returns one line for each of those backends.
[[nodiscard]] std::vector<std::string> last_server_warnings(const std::vector<admin::Server>& servers,
                                                            const std::vector<std::string>& names);

}  // namespace shoal::cli
