// Decides which requests of the HTTP API the holder of a token may make.
//
//   a task's token                     may ask questions
//   an operator's token                may also change what its backends do, or all backends if it names none
//   the secret, or a proxy's socket    may also change the gossip keys, and revoke tokens
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "admin/endpoints.h"
#include "trust/grant.h"

namespace shoal::trust {

/// Directory finds the backends that a request would affect. Each function returns none for an unknown name.
struct Directory {
  std::function<std::vector<std::string>(std::string_view name)> backends_of_task;
  std::function<std::vector<std::string>(std::string_view route)> backends_of_route;
  /// Returns true if the member is a sidecar whose HAProxy may be serving. This function may be null.
  std::function<bool(std::string_view name)> has_haproxy{};
};

/// Returns why the request is not allowed, or an empty string. The directory's backends are used only for
/// `force-leave`, and if the token is that of an operator for certain backends.
[[nodiscard]] std::string refusal_of_request(const Grant& grant, const admin::ApiEndpoint& endpoint,
                                             std::string_view body, const Directory& directory);
/// Returns true if the request may change something in the cluster.
[[nodiscard]] bool is_change(const admin::ApiEndpoint& endpoint, std::string_view body);
/// Returns the name of the task that a request is for. It returns nullopt if the endpoint is not about one task.
[[nodiscard]] std::optional<std::string> task_named_in(const admin::ApiEndpoint& endpoint, std::string_view body);

}  // namespace shoal::trust
