// Resolves a name that an operator has typed to a `shoal task` process. Only exact matches count, because the command
// may stop that process.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "admin/api.h"
#include "admin/servers.h"

namespace shoal::cli {

/// Returns true if `name` is this server's name in HAProxy, written as SERVER or BACKEND/SERVER.
[[nodiscard]] bool is_server_named(const admin::Server& server, std::string_view name);

/// Returns "; did you mean X?", where X is the known name closest to `name`. Returns "" if no name is similar.
[[nodiscard]] std::string suggest_name(std::string_view name, const std::vector<std::string_view>& known);

/// Returns the error message for a name that is not in `known`.
[[nodiscard]] std::string unknown_name_error(std::string_view name, const std::vector<std::string_view>& known);

struct ResolvedTask {
  std::string node;  // This is empty on error.
  int http_status = 200;
  std::string error;
};

/// Finds the task with the given node name, HAProxy server name or unit's name (config/unit_names.h), in this order, so
/// that every task has one name that always works. `servers` may combine the lists of several sidecars. `alive` lists
/// those of the `nodes` that run. They take precedence over the tasks that a unit had before its restarts.
[[nodiscard]] ResolvedTask resolve_task(std::string_view name, const std::vector<std::string_view>& nodes,
                                        std::span<const admin::Server> servers,
                                        const std::vector<std::string_view>& alive = {});
[[nodiscard]] ResolvedTask resolve_member(std::string_view name, const std::vector<admin::Member>& members,
                                          std::span<const admin::Server> servers);

/// A SteerCommand is an operator's command as it was typed, for quoting in error messages.
struct SteerCommand {
  std::string verb;  // Examples are "drain", "maint" and "ready".
  std::string name;
  bool stop = false;
  std::uint16_t weight = 0;  // If this is above 0, the command is `shoal weight`.
};

/// Returns an error message if the command names a server that is registered in etcd, and "" otherwise. Only the
/// server's own task can remove it from all sidecars, and we cannot reach that task without gossip. The message
/// therefore says what to run on the task's host.
[[nodiscard]] std::string etcd_server_error(const SteerCommand& command, std::span<const admin::Server> servers);

/// Returns the error message for a name that is unknown to a shoal process running without gossip. `own_task` is the
/// name of that process if it is a task, and empty otherwise.
[[nodiscard]] std::string unknown_without_gossip_error(const SteerCommand& command, std::string_view own_task,
                                                       std::span<const admin::Server> servers);

}  // namespace shoal::cli
