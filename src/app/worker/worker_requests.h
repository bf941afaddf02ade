// WorkerRequests estimates the requests in flight on one port of the worker (the user's server process) from the
// kernel's TCP statistics for each connection (see task/in_flight.h).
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

/// Create a new instance for each drain.
class WorkerRequests {
 public:
  // The time at which a client was last seen waiting for a response is kept for at most this many connections, because
  // the list is searched linearly. Exceeding the limit is safe: the extra connections merely count as busy for longer
  // than necessary.
  static constexpr std::size_t kFollowed = 256;

  /// Returns how strong the evidence must be for the connection to count as carrying a request. Returns nullopt if the
  /// connection belongs to another worker.
  using EvidenceOf = std::function<std::optional<task::Evidence>(const reactor::TcpConnection&)>;

  /// `listener` is shoal's file descriptor for the listening socket, or -1 if the worker bound the port itself.
  WorkerRequests(std::uint16_t port, reactor::Binds binds, int listener, bool speaks_tls = false)
      : port_(port), binds_(std::move(binds)), listener_(listener), speaks_tls_(speaks_tls) {}

  /// Adds this port's requests to `traffic`, and appends its connections to `open` if given. `strictest` matters only
  /// if the kernel provides no per-connection statistics, so that busy and idle connections look alike. A port with any
  /// connection then counts as one request, unless `strictest` is Evidence::kClear, which counts only unmistakable
  /// requests.
  void count(Instant now, task::Evidence strictest, const EvidenceOf& evidence_of, task::Drain::Traffic& traffic,
             std::vector<task::LongRequests::Connection>* open = nullptr);
  /// Returns true if the last count() saw a seemingly idle connection and the worker's protocol is still unknown. With
  /// HTTP/2, such a connection may still carry a request. The first call that returns true probes the worker for
  /// HTTP/2, through the drain's `block` on new connections. A later count() picks up the result.
  [[nodiscard]] bool is_in_doubt(Instant now, reactor::ConnectionBlock& block);

 private:
  struct Waiting {
    std::uint64_t connection = 0;
    Instant seen_at;  // This is when the client was last seen waiting for a response.
    bool is_there = true;
  };

  [[nodiscard]] task::Conversation follow(Instant now, const reactor::TcpConnection& connection);

  std::uint16_t port_;
  reactor::Binds binds_;
  int listener_;
  bool speaks_tls_;
  std::vector<Waiting> waiting_;
  // This is the local address of a seemingly idle connection. The HTTP/2 probe connects to it.
  std::optional<Endpoint> idle_at_;
  reactor::Http2Probe probe_;
  std::optional<bool> speaks_http2_;
};

}  // namespace shoal::app
