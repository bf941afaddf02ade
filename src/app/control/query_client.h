// announce::DirectQueries on the event loop: sends by gossip, and gives each query's result to its callback.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include "announce/direct_query.h"
#include "app/gossip/gossip_driver.h"
#include "reactor/loop.h"

namespace shoal::app {

class QueryClient {
 public:
  /// The response's payload; nothing after a timeout. May start another query.
  using Done = std::function<void(std::optional<Bytes>)>;

  /// Each client of one driver needs a `lane` of its own.
  QueryClient(reactor::Loop& loop, GossipDriver& gossip, std::size_t pending_max = announce::DirectQueries::kPendingMax,
              std::uint8_t lane = 0);

  /// False when too many queries are pending. Otherwise `done` is called once, later.
  [[nodiscard]] bool start(const announce::DirectQueries::Request& request, Done done);
  /// As GossipHandler::on_response; false when the token is somebody else's.
  [[nodiscard]] bool on_response(std::uint64_t token, std::string_view from, Bytes payload);

 private:
  void on_deadline();
  void send_due();

  reactor::Loop& loop_;
  GossipDriver& gossip_;
  announce::DirectQueries queries_;
  std::map<std::uint64_t, Done> callbacks_;  // By token.
  reactor::Timer timer_;
};

}  // namespace shoal::app
