// Chooses the id of a server that is about to be added, so that no server at another endpoint has its position on the
// backend's hash ring (haproxy/server_id.h). Among 1,000 endpoints two hash to the same position in one case of three.
// HAProxy would refuse the second id, or take one that differs only in its high bits and give that server no keys.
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

  /// HAProxy may have servers whose ids were not chosen here.
  void on_reconnect() { is_current_ = false; }
  /// Sets the row's preferred id. Servers that are not in the table can still have it; HAProxy's reply tells.
  void choose_id(std::uint32_t row);
  /// The id that it was to get belongs to another server at its endpoint, as a rule that of its task's last start.
  [[nodiscard]] bool is_id_taken_at_same_endpoint(const Server& server) const;

 private:
  /// 0 if the row holds no position.
  [[nodiscard]] std::uint64_t position_of(std::uint32_t row) const;
  void rebuild();

  ServerTable& table_;
  const Registry& registry_;
  HashChains rows_;  // By the position that each was last given, which it may have lost since.
  bool is_current_ = false;
};

}  // namespace shoal::sidecar
