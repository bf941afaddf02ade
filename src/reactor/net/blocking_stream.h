// BlockingStream is a TCP client for code that runs outside the event loop, such as the work of a BackgroundJob.
#pragma once

#include <chrono>
#include <cstddef>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "base/time.h"
#include "reactor/fd.h"

namespace shoal::reactor {

class BlockingStream {
 public:
  /// Closes the previous connection and opens a new one. This call and all later ones on the connection together wait
  /// for at most `most`. Returns false on failure.
  [[nodiscard]] bool connect(const Endpoint& to, Duration most);
  /// Returns false unless all bytes were sent.
  bool send(Bytes bytes);
  /// Returns 0 if the connection has ended or failed, or if the time is up.
  [[nodiscard]] std::size_t receive(MutableBytes to);
  /// Returns the address from which the connection was made.
  [[nodiscard]] IpAddress local_address() const;
  [[nodiscard]] bool has_timed_out() const { return has_timed_out_; }
  /// Returns the time since this object was created.
  [[nodiscard]] Duration age() const { return std::chrono::steady_clock::now() - created_at_; }

 private:
  [[nodiscard]] bool wait_for(short events);

  const std::chrono::steady_clock::time_point created_at_ = std::chrono::steady_clock::now();
  OwnedFd fd_;
  Duration deadline_{};  // The connection times out when age() reaches this value.
  bool has_timed_out_ = false;
};

}  // namespace shoal::reactor
