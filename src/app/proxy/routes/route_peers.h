// RoutePeers copies routes between sidecars (the shoal processes beside HAProxy) by running route::PeerSync on the
// event loop. It tracks which members are sidecars, and sends and answers the gossip query `routes`.
#pragma once

#include <string_view>

#include "app/control/query_client.h"
#include "app/gossip/gossip_driver.h"
#include "route/peer_sync.h"

namespace shoal::app {

class RoutePeers {
 public:
  /// All arguments must outlive this object.
  RoutePeers(reactor::Loop& loop, GossipDriver& gossip, route::Router& router);

  /// `member` is null if the member has been removed from the member list.
  void on_member(std::string_view name, const serf::Member* member);
  void on_query(std::uint64_t ref, const serf::QueryEvent& query);
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload) {
    return queries_.on_response(token, from, payload);
  }
  /// Call this at the end of each event loop iteration.
  void poll();
  [[nodiscard]] bool is_catching_up() const { return sync_.is_catching_up(); }

  /// Sends an empty response to a `routes` query, for a sidecar that manages no routes. Returns false for other
  /// queries.
  [[nodiscard]] static bool answer_without_routes(GossipDriver& gossip, std::uint64_t ref,
                                                  const serf::QueryEvent& query);

 private:
  reactor::Loop& loop_;
  GossipDriver& gossip_;
  QueryClient queries_;
  route::PeerSync sync_;
  reactor::Timer timer_;  // This timer only wakes the event loop, so that poll() runs.
};

}  // namespace shoal::app
