// Asks a server on this host whether it speaks HTTP/2 without TLS. It sends the connection preface, which was made so
// that other servers reject it; a server of HTTP/2 answers with a SETTINGS frame (RFC 9113, section 3.4).
#pragma once

#include <cstdint>
#include <optional>

#include "base/endpoint.h"
#include "base/time.h"
#include "reactor/fd.h"

namespace shoal::reactor {

class Http2Probe {
 public:
  static constexpr Duration kTimeout = 1s;  // A server that can serve two requests at once answers sooner.

  void start(Instant now, const Endpoint& server);
  [[nodiscard]] bool was_started() const { return deadline_ != kNever; }
  /// Does what can be done without waiting. Nothing before the start, and while the answer is outstanding.
  std::optional<bool> poll(Instant now);

 private:
  OwnedFd socket_;
  Instant deadline_ = kNever;
  bool has_sent_ = false;
  std::optional<bool> result_;
};

}  // namespace shoal::reactor
