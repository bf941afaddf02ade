// Converts a response from a running shoal process into a command's output and exit code.
#pragma once

#include <string>
#include <vector>

#include "admin/servers.h"
#include "admin/services.h"
#include "cli/client/control_reply.h"
#include "cli/outcome.h"

namespace shoal::cli {

inline constexpr const char* kServersAreElsewhere =
    "gossip is off here; `shoal servers` at a sidecar lists the tasks in etcd";

/// A member is listed if it matches every field that is not empty.
struct MemberFilter {
  std::string name;
  std::string role;
  std::string status;
  std::vector<std::string> tags;
};

/// Returns the outcome for an error response, or for a response whose body cannot be parsed.
[[nodiscard]] Outcome tell_failure(const ControlReply& reply);

/// Returns true if the reply is a success and its body could be parsed into `out`.
template <typename Answer>
[[nodiscard]] bool read_answer(const ControlReply& reply, Answer& out) {
  return reply.status == 200 && from_json(reply.body, out);
}

/// Returns the outcome of a request whose response carries no data.
[[nodiscard]] Outcome tell_done(const ControlReply& reply, Format format);
[[nodiscard]] Outcome tell_health(const ControlReply& reply, Format format, bool asks_ready);
[[nodiscard]] Outcome tell_status(const ControlReply& reply, Format format);
[[nodiscard]] Outcome tell_members(const ControlReply& reply, Format format, const MemberFilter& filter);
/// Lists the servers that have all `tags`. If `pattern` is not empty, a server's name, task, etcd key, backend, address
/// or state must also match it.
[[nodiscard]] Outcome tell_servers(std::vector<admin::Server> servers, std::vector<admin::Service> services,
                                   Format format, const std::string& pattern, const std::vector<std::string>& tags);
[[nodiscard]] Outcome tell_events(const ControlReply& reply, Format format);
[[nodiscard]] Outcome tell_key_list(const ControlReply& reply, Format format);
[[nodiscard]] Outcome tell_key_change(const ControlReply& reply, Format format);

}  // namespace shoal::cli
