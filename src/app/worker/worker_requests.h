// Counts the requests in flight at one service port, from what the kernel says of each connection (task/in_flight.h).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/time.h"
#include "reactor/net/connection_block.h"
#include "reactor/net/http2_probe.h"
#include "reactor/net/tcp_table.h"
#include "task/drain.h"
#include "task/long_requests.h"

namespace shoal::app {

/// For one drain.
class WorkerRequests {
 public:
  static constexpr std::size_t kFollowed = 256;  // Of more that wait at once the others count as in flight for longer.

  /// What makes this connection count; nothing if it is another worker's.
  using EvidenceOf = std::function<std::optional<task::Evidence>(const reactor::TcpConnection&)>;

  /// `listener`: -1 where it is not shoal's.
  WorkerRequests(std::uint16_t port, reactor::Binds binds, int listener)
      : port_(port), binds_(std::move(binds)), listener_(listener) {}

  /// Adds this port to `traffic`. Where the kernel does not tell of single connections, any counts as one request,
  /// unless `strictest` asks for clear evidence. The connections are appended to `open`, if that is given.
  void count(Instant now, task::Evidence strictest, const EvidenceOf& evidence_of, task::Drain::Traffic& traffic,
             std::vector<task::LongRequests::Connection>* open = nullptr);
  /// Whether the last count has taken a connection for idle that may not be if the worker speaks HTTP/2. Asks the
  /// worker, once, and is true until the count after its answer.
  [[nodiscard]] bool is_in_doubt(Instant now, reactor::ConnectionBlock& block);

 private:
  struct Waiting {
    std::uint64_t connection = 0;
    Instant seen_at;  // The last check that found its client waiting.
    bool is_there = true;
  };

  [[nodiscard]] task::Conversation follow(Instant now, const reactor::TcpConnection& connection);

  std::uint16_t port_;
  reactor::Binds binds_;
  int listener_;
  std::vector<Waiting> waiting_;
  std::optional<Endpoint> idle_at_;  // Our end of such a connection.
  reactor::Http2Probe probe_;
  std::optional<bool> speaks_http2_;
};

}  // namespace shoal::app
