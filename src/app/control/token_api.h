// TokenApi implements the endpoints of `shoal token` in a proxy or sidecar that checks tokens.
#pragma once

#include <cstdint>
#include <vector>

#include "admin/api_dispatcher.h"
#include "admin/tokens.h"
#include "app/control/haproxy_directory.h"
#include "app/gossip/gossip_driver.h"

namespace shoal::app {

class TokenApi {
 public:
  /// All arguments must outlive this object. REQUIRES: gossip.trust() is not null.
  TokenApi(reactor::Loop& loop, const config::Config& config, Log& log, GossipDriver& gossip,
           HaproxyDirectory& haproxies, admin::ApiDispatcher& api);

 private:
  /// A revocation is answered when it is on disk and the other proxies have it.
  struct Waiting {
    trust::Grant grant;
    std::uint64_t change = 0;
    Instant until;
    admin::ApiReply reply;
    admin::Haproxies haproxies{};
  };

  [[nodiscard]] trust::Way way() const;
  void create(const admin::TokenRequest& request, admin::ApiReply reply);
  void revoke(const admin::Revocation& request, admin::ApiReply reply);
  /// Returns true if it has responded.
  [[nodiscard]] bool finish(const Waiting& waiting) const;
  void poll();

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  GossipDriver& gossip_;
  HaproxyDirectory& haproxies_;
  TrustDriver& trust_;
  std::vector<Waiting> waiting_;
  reactor::Timer timer_;
};

}  // namespace shoal::app
