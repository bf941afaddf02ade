// Http2Probe tests whether a local server supports HTTP/2 without TLS. It sends the connection preface, which HTTP/1
// servers reject, and which HTTP/2 servers answer with a SETTINGS frame (RFC 9113, section 3.4).
#pragma once

#include <cstdint>
#include <optional>

#include "base/endpoint.h"
#include "base/time.h"
#include "reactor/fd.h"
#include "reactor/net/connection_block.h"

namespace shoal::reactor {

class Http2Probe {
 public:
  // An HTTP/2 server handles requests concurrently, so we expect a reply within this time even if it is busy.
  static constexpr Duration kTimeout = 1s;

  /// Connects to `server`. If `block` is given, the probe's connection passes it, and no other connection does.
  void start(Instant now, const Endpoint& server, ConnectionBlock* block = nullptr);
  [[nodiscard]] bool was_started() const { return deadline_ != kNever; }
  /// Advances the probe without blocking, and returns whether the server supports HTTP/2. Returns nullopt before
  /// start() and while the reply is pending.
  std::optional<bool> poll(Instant now);

 private:
  OwnedFd socket_;
  Instant deadline_ = kNever;
  bool has_sent_ = false;
  std::optional<bool> result_;
};

}  // namespace shoal::reactor
