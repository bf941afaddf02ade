// QueryClient runs announce::DirectQueries on the event loop. It sends gossip queries to single members, and passes
// each result to the query's callback.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include "announce/direct_query.h"
#include "announce/silent_sidecars.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"

namespace shoal::app {

class QueryClient {
 public:
  /// Receives the response's payload, or nullopt after a timeout. The callback may start another query.
  using Done = std::function<void(std::optional<Bytes>)>;

  /// `lane` selects the range of tokens (query ids) to use. Clients that share a GossipDriver need different lanes.
  QueryClient(reactor::Loop& loop, GossipDriver& gossip, std::size_t pending_max = announce::DirectQueries::kPendingMax,
              std::uint8_t lane = 0);

  /// Returns false if too many queries are pending. Otherwise `done` is called once, after this call has returned.
  [[nodiscard]] bool start(const announce::DirectQueries::Request& request, Done done);
  /// Does the same for a query that goes to every sidecar, but waits only briefly for one that is silent.
  [[nodiscard]] bool start_survey(announce::DirectQueries::Request request, Done done);
  /// Makes start_survey() use `silent`, which must outlive this object.
  void set_silent_sidecars(announce::SilentSidecars& silent) { silent_ = &silent; }
  /// Handles a response from GossipHandler::on_response. Returns false if this client did not issue the token.
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload);

 private:
  void on_deadline();
  void send_due();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  announce::DirectQueries queries_;
  std::map<std::uint64_t, Done> callbacks_;  // The key is the query's token.
  announce::SilentSidecars* silent_ = nullptr;
  reactor::Timer timer_;
};

}  // namespace shoal::app
