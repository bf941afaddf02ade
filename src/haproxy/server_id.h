// The ids that shoal gives its servers. HAProxy derives a server's points on the ring of a consistent hash from the low
// 20 bits of its id. Those come from the server's address and port, so every HAProxy agrees on the ring, and a task
// that is restarted there gets its keys back. The high bits tell it from its predecessor, which may still have the id.
#pragma once

#include <cstdint>

#include "base/endpoint.h"

namespace shoal::haproxy {

/// Servers whose ids have the same position get the same points on the ring.
[[nodiscard]] std::uint32_t ring_position(std::uint32_t id);

class ServerId {
 public:
  ServerId() = default;
  explicit ServerId(const Endpoint& endpoint);

  /// 1 to 2^31-1; 0 without an endpoint.
  [[nodiscard]] std::uint32_t value() const { return value_; }
  /// Its first id was taken by a server at the same endpoint.
  [[nodiscard]] bool had_predecessor() const;
  [[nodiscard]] bool is_for(const Endpoint& endpoint) const;
  /// Starts afresh if the endpoint is another one.
  void set_endpoint(const Endpoint& endpoint);
  /// Another server of the backend has the id. If that has the same endpoint, the next id has the same points on the
  /// ring; otherwise other points, or one of the two would get no requests.
  void on_taken(bool by_same_endpoint);
  /// A server at the same endpoint has the id `predecessor`: this one gets its position, and other high bits.
  void follow(std::uint32_t predecessor);

 private:
  std::uint32_t endpoint_hash_ = 0;
  std::uint32_t value_ = 0;
};

}  // namespace shoal::haproxy
