// Turns a running shoal's response into a command's output and exit code.
#pragma once

#include <string>
#include <vector>

#include "cli/outcome.h"

namespace shoal::cli {

inline constexpr const char* kServersAreElsewhere =
    "gossip is off here; `shoal servers` at a sidecar lists the tasks in etcd";

/// An HTTP response from the control socket.
struct ControlReply {
  int status = 0;
  std::string body;
};

/// A member is listed if it matches every field that is not empty.
struct MemberFilter {
  std::string name;
  std::string role;
  std::string status;
  std::vector<std::string> tags;
};

/// Returns the outcome of a reply that is a refusal, or whose body cannot be read.
[[nodiscard]] Outcome tell_failure(const ControlReply& reply);

/// Returns true if the reply is a success, and its body could be read into `out`.
template <typename Answer>
[[nodiscard]] bool read_answer(const ControlReply& reply, Answer& out) {
  return reply.status == 200 && from_json(reply.body, out);
}

/// Reports the reply to a request that returns no data.
[[nodiscard]] Outcome tell_done(const ControlReply& reply, Format format);
[[nodiscard]] Outcome tell_health(const ControlReply& reply, Format format, bool asks_ready);
[[nodiscard]] Outcome tell_status(const ControlReply& reply, Format format);
[[nodiscard]] Outcome tell_members(const ControlReply& reply, Format format, const MemberFilter& filter);
/// Lists the servers that have all `tags`, and whose task, backend, address or state fits `pattern`, if there is one.
[[nodiscard]] Outcome tell_servers(const ControlReply& reply, Format format, const std::string& pattern,
                                   const std::vector<std::string>& tags);
[[nodiscard]] Outcome tell_events(const ControlReply& reply, Format format);
[[nodiscard]] Outcome tell_key_list(const ControlReply& reply, Format format);
[[nodiscard]] Outcome tell_key_change(const ControlReply& reply, Format format);

}  // namespace shoal::cli
