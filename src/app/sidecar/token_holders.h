// TokenHolders applies tokens to the tasks that the sidecar has servers for. It matters for the tasks that have no
// session, because they are silent or known only from the state file. The trust::Guard deals with the others.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/gossip/gossip_driver.h"
#include "sidecar/gossip/queries.h"
#include "sidecar/tasks/registry.h"

namespace shoal::app {

class TokenHolders {
 public:
  using TellSidecar = std::function<void(const sidecar::Member&)>;

  /// `gossip` and `registry` must outlive this object. REQUIRES: gossip.trust() is not null.
  TokenHolders(GossipDriver& gossip, const sidecar::Registry& registry, TellSidecar tell);

  /// Makes each task leave whose token has been revoked, or that has none although tokens are required.
  /// `has_read_haproxy` says whether the sidecar knows HAProxy's servers.
  void poll(bool has_read_haproxy);

 private:
  void dismiss_unwelcome();
  [[nodiscard]] std::optional<trust::TokenId> token_of_server(std::string_view node) const;

  GossipDriver& gossip_;
  const sidecar::Registry& registry_;
  TellSidecar tell_;
  std::optional<std::uint64_t> revocations_seen_;
  std::vector<std::string> dismissed_;  // These tasks have been made to leave, and are still to be forgotten.
};

}  // namespace shoal::app
