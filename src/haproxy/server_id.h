// ServerId chooses the numeric `id` of a server that shoal adds to HAProxy. With consistent hashing, the low 20 bits of
// the ID determine the server's points on the hash ring. We derive those bits from the server's address and port, so
// that all HAProxies build the same ring, and a task that restarts on the same endpoint gets the same requests as
// before. The high bits keep the new server's ID distinct from that of the old server, which may still exist.
#pragma once

#include <cstdint>

#include "base/endpoint.h"

namespace shoal::haproxy {

/// Returns the low 20 bits of `id`. Servers with the same position get the same points on the ring.
[[nodiscard]] std::uint32_t ring_position(std::uint32_t id);

class ServerId {
 public:
  ServerId() = default;
  explicit ServerId(const Endpoint& endpoint);

  /// Returns an ID from 1 to 2^31-1, or 0 if no endpoint is set.
  [[nodiscard]] std::uint32_t value() const { return value_; }
  /// Returns true if the high bits were changed to distinguish this ID from that of a server with the same endpoint.
  [[nodiscard]] bool had_predecessor() const;
  [[nodiscard]] bool is_for(const Endpoint& endpoint) const;
  /// Resets the ID if `endpoint` differs from the current endpoint.
  void set_endpoint(const Endpoint& endpoint);
  /// Picks a new ID because another server in the backend has the current ID. If that server has the same endpoint, the
  /// new ID keeps the ring position. Otherwise the position changes, because only one of two servers at a position gets
  /// requests.
  void on_taken(bool by_same_endpoint);
  /// Adopts the ring position of `predecessor`, with different high bits. `predecessor` is the ID of a server with the
  /// same endpoint.
  void follow(std::uint32_t predecessor);

 private:
  std::uint32_t endpoint_hash_ = 0;
  std::uint32_t value_ = 0;
};

}  // namespace shoal::haproxy
