// Which task an operator means by a name. Only exact names count, because the command may stop that task.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "admin/servers.h"

namespace shoal::cli {

/// Whether `name` is this server's name in HAProxy, as SERVER or BACKEND/SERVER.
[[nodiscard]] bool is_server_named(const admin::Server& server, std::string_view name);

/// "; did you mean X?" with the known name that is nearest to `name`; empty when none resembles it.
[[nodiscard]] std::string suggest_name(std::string_view name, const std::vector<std::string_view>& known);

/// The error for a name that is not among `known`.
[[nodiscard]] std::string unknown_name_error(std::string_view name, const std::vector<std::string_view>& known);

struct ResolvedTask {
  std::string node;  // Empty on error.
  int http_status = 200;
  std::string error;
};

/// A node's name wins over a server's, so that every task has one name that always works. `servers` may hold the
/// lists of several sidecars.
[[nodiscard]] ResolvedTask resolve_task(std::string_view name, const std::vector<std::string_view>& nodes,
                                        std::span<const admin::Server> servers);

/// An operator's command, as it was typed.
struct SteerCommand {
  std::string verb;  // drain, maint or ready.
  std::string name;
  bool stop = false;
  std::uint16_t weight = 0;  // Above 0: the command is `shoal weight`.
};

/// Only its task can take a key's server out everywhere, and without gossip there is no way to that task. So the error
/// for a command that names such a server says what to run, and where. Empty: it names none.
[[nodiscard]] std::string etcd_server_error(const SteerCommand& command, std::span<const admin::Server> servers);

/// The error for a name that is unknown to a shoal without gossip. `own_task`: its name, if it is a task.
[[nodiscard]] std::string unknown_without_gossip_error(const SteerCommand& command, std::string_view own_task,
                                                       std::span<const admin::Server> servers);

}  // namespace shoal::cli
