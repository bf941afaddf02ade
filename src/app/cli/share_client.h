// Questions about shares to one member, which passes them on to all sidecars.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "admin/servers.h"
#include "admin/shares.h"
#include "base/result.h"

namespace shoal::app {

class ShareClient {
 public:
  /// A rollout sends its step with each request, so that the sidecars' pages can show it.
  using Progress = std::optional<admin::RolloutProgress>;

  ShareClient(std::string socket, std::string backend) : socket_(std::move(socket)), backend_(std::move(backend)) {}

  // An error's code is the command's exit code.
  [[nodiscard]] Result<admin::ShareAnswer> look(Progress rollout = {}) const;
  /// Looks again, a few times, while there are sidecars and none of them answers.
  [[nodiscard]] Result<admin::ShareAnswer> look_until_answered() const;
  /// An empty rule clears. `after`: the highest version seen.
  [[nodiscard]] Result<admin::ShareAnswer> set(const std::string& rule, std::uint64_t after,
                                               Progress rollout = {}) const;

  /// Of all backends; a server is listed once for each sidecar that has it.
  [[nodiscard]] Result<std::vector<admin::Server>> servers() const;

  /// "; did you mean X?" with a backend that has servers, or nothing. If a task asks for this very backend, the name
  /// is no typo, and the text says why that task does not serve.
  [[nodiscard]] std::string suggest_backend() const;

 private:
  [[nodiscard]] Result<admin::ShareAnswer> ask(const admin::ShareRequest& request) const;

  std::string socket_;
  std::string backend_;  // Empty: all that have a rule.
};

}  // namespace shoal::app
