// RingPositions chooses the id of a server that is about to be added, avoiding collisions on the backend's consistent
// hash ring. The low bits of the id are a hash of the server's address, and determine its position on the ring
// (haproxy/server_id.h).
//
// Among 1,000 addresses, the chance that two collide is about one in three. HAProxy would reject the second server if
// the ids were equal. If they differed only in their high bits, it would accept the server but hash no requests to it.
#pragma once

#include <cstdint>

#include "base/containers.h"
#include "sidecar/table/server_table.h"
#include "sidecar/tasks/registry.h"

namespace shoal::sidecar {

class RingPositions {
 public:
  RingPositions(ServerTable& table, const Registry& registry)
      : table_(table), registry_(registry), rows_(table.capacity()) {}

  /// Invalidates the index, because after a reconnect HAProxy may have servers whose ids this class did not choose.
  void on_reconnect() { is_current_ = false; }
  /// Sets the preferred id of the server in `row`. A server that shoal does not track may already have that id, in
  /// which case HAProxy rejects `add server`.
  void choose_id(std::uint32_t row);
  /// Returns true if the server's preferred id belongs to another server with the same address. That is usually the
  /// server from the task's previous run.
  [[nodiscard]] bool is_id_taken_at_same_endpoint(const Server& server) const;

 private:
  /// Returns 0 if the row has no position on the ring.
  [[nodiscard]] std::uint64_t position_of(std::uint32_t row) const;
  void rebuild();

  ServerTable& table_;
  const Registry& registry_;
  // Indexes the rows by their last assigned position. Entries can be stale, so check them with position_of().
  HashChains rows_;
  bool is_current_ = false;
};

}  // namespace shoal::sidecar
