// ShareClient reads and sets the rule that splits a backend's requests between tagged tasks (application instances),
// such as "version=v2 5%". It talks to one shoal process, which relays each request to the sidecar beside each HAProxy.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "admin/servers.h"
#include "admin/shares.h"
#include "app/cli/client/client.h"
#include "base/result.h"

namespace shoal::app {

class ShareClient {
 public:
  /// A rollout sends its current step with each request, so that the sidecars' status pages can show it.
  using Progress = std::optional<admin::RolloutProgress>;

  ShareClient(Client& client, std::string backend) : client_(client), backend_(std::move(backend)) {}

  // Fetches the current rules from all sidecars. In every method, Error::code is the command's exit code.
  [[nodiscard]] Result<admin::ShareAnswer> fetch(Progress rollout = {}) const;
  /// Calls fetch(), and retries a few times if sidecars exist but none responds.
  [[nodiscard]] Result<admin::ShareAnswer> fetch_until_answered() const;
  /// Sets the rule, or clears it if `rule` is empty. The change gets a revision number above `after`, the highest that
  /// the caller has seen.
  [[nodiscard]] Result<admin::ShareAnswer> set(const std::string& rule, std::uint64_t after,
                                               Progress rollout = {}) const;

  /// Adds to the memory of the rule with revision `version`.
  [[nodiscard]] Result<void> remember(const std::string& memory, std::uint64_t version) const;

  /// Returns a suffix for the error that the backend is unknown. If a task is trying to join this backend, the suffix
  /// explains why the task is not serving. Otherwise it is "; did you mean X?", or empty if no backend has a similar
  /// name.
  [[nodiscard]] std::string suggest_backend() const;
  /// Waits briefly until every sidecar whose HAProxy may be serving responds. Returns "NAME: REASON" for those that do
  /// not. The result is empty if all respond, or if the cluster cannot be asked.
  [[nodiscard]] std::string await_all_sidecars() const;

 private:
  [[nodiscard]] Result<admin::ShareAnswer> ask(const admin::ShareRequest& wanted) const;

  Client& client_;
  std::string backend_;  // An empty name selects all backends that have a rule.
};

}  // namespace shoal::app
