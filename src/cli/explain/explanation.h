// Builds the output of `shoal explain` for a task or a server. A task is the parent process of the user's server, the
// worker, and announces it to the sidecars beside HAProxy.
#pragma once

#include <string>
#include <vector>

#include "admin/api.h"
#include "admin/route_list.h"
#include "admin/servers.h"
#include "admin/services.h"
#include "cli/outcome.h"
#include "cli/show/event_text.h"

namespace shoal::cli {

/// Explains why a task has no server in HAProxy, or why it is not ready.
struct TaskReason {
  std::string text{};
  // This is true if the queried process is a task that uses etcd without gossip. It gets no status from the sidecars,
  // so it cannot tell whether it has a server.
  bool may_have_server = false;
};

struct Explanation {
  std::string name;
  std::vector<admin::Server> servers{};
  std::vector<ShownEvent> events{};
  TaskReason why{};
  admin::Services services{};  // Only the verdicts about the backends of `servers` are shown.

  [[nodiscard]] bool is_empty() const { return servers.empty() && events.empty() && why.text.empty(); }
};

/// Selects the servers and events that belong to `name`, which may be a node, a server, an etcd key or an address.
[[nodiscard]] Explanation explanation_of(const std::string& name, const std::vector<admin::Server>& all,
                                         const std::vector<ShownEvent>& events);

/// Returns the reason why the named member has no server, or an empty reason if there is no such member. This uses the
/// gossip member list, because a task does not announce itself to the sidecars until its worker is ready.
[[nodiscard]] TaskReason why_no_server(const std::string& name, const std::vector<admin::Member>& members);

/// Returns the error to print when nothing is known about `name`.
[[nodiscard]] Outcome nothing_to_explain(const std::string& name, const std::vector<admin::Server>& all);

/// Formats the explanation, including the routes that lead to its servers.
[[nodiscard]] Outcome tell_explanation(Explanation found, admin::RouteList routes, Format format);

/// Formats the verdict about a service, and its tasks among `all`.
[[nodiscard]] Outcome tell_service(const admin::Service& service, std::vector<admin::Server> all, Format format);

}  // namespace shoal::cli
