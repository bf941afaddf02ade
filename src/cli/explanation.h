// What `shoal explain` says about a task or a server.
#pragma once

#include <string>
#include <vector>

#include "admin/api.h"
#include "admin/route_list.h"
#include "admin/servers.h"
#include "cli/event_text.h"
#include "cli/outcome.h"

namespace shoal::cli {

/// Why a task has no server, or why it is not ready.
struct TaskReason {
  std::string text{};
  bool may_have_server = false;  // The shoal that was asked cannot know, because it hears from no sidecar.
};

struct Explanation {
  std::string name;
  std::vector<admin::Server> servers{};
  std::vector<ShownEvent> events{};
  TaskReason why{};

  [[nodiscard]] bool is_empty() const { return servers.empty() && events.empty() && why.text.empty(); }
};

/// Picks the servers and events that belong to `name`, which may be a node, a server, a key or an address.
[[nodiscard]] Explanation explanation_of(const std::string& name, const std::vector<admin::Server>& all,
                                         const std::vector<ShownEvent>& events);

/// Returns why the member of this name has no server, or nothing if there is no such member. A task announces itself
/// only once its worker is ready, and until then only gossip knows it.
[[nodiscard]] TaskReason why_no_server(const std::string& name, const std::vector<admin::Member>& members);

/// Returns the error for a name whose explanation is empty.
[[nodiscard]] Outcome nothing_to_explain(const std::string& name, const std::vector<admin::Server>& all);

/// Formats the explanation, together with those of `routes` that lead to its servers.
[[nodiscard]] Outcome tell_explanation(Explanation found, admin::RouteList routes, Format format);

}  // namespace shoal::cli
