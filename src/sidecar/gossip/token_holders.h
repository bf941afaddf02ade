// TokenHolders removes the servers of tasks whose token is revoked or missing. It handles only the tasks that have no
// authenticated session with the sidecar, because they do not respond or are known only from the state file.
// trust::Guard removes the tasks that have a session.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sidecar/gossip/queries.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class TokenHolders {
 public:
  struct Hooks {
    std::function<bool(std::string_view node)> is_member;  // Returns true if the node has a session.
    std::function<bool(std::uint64_t token)> is_revoked;
    std::function<void(const Member&)> tell_sidecar;
  };

  /// `registry` must outlive this object.
  TokenHolders(const Registry& registry, Hooks hooks) : registry_(registry), hooks_(std::move(hooks)) {}

  /// Returns the id of the token with which `node` has announced its servers, or 0 if it had none. Returns nullopt if
  /// the node has no server.
  [[nodiscard]] std::optional<std::uint64_t> token_of_server(std::string_view node) const;

  /// Makes each task leave whose token has been revoked, or that has none. Call this only if tokens are required.
  /// `revocations` is a count that changes with each revocation. `has_read_haproxy` says whether the sidecar knows
  /// HAProxy's servers.
  void poll(std::uint64_t revocations, bool has_read_haproxy);

 private:
  void dismiss_unwelcome();

  const Registry& registry_;
  Hooks hooks_;
  std::optional<std::uint64_t> revocations_seen_;
  // The sidecar has been told that these tasks have left. Their records are deleted once HAProxy's servers are known.
  std::vector<std::string> dismissed_;
};

}  // namespace shoal::sidecar
