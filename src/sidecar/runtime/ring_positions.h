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
      : table_(table), registry_(registry), capacity_(2 * table.capacity()), rows_(capacity_) {}

  /// HAProxy may have servers whose ids were not chosen here.
  void on_reconnect() { is_current_ = false; }
  /// Sets the row's preferred id. Servers that are not in the table can still have it; HAProxy's reply tells.
  void choose_id(std::uint32_t row);
  /// The id that it was to get belongs to another server at its endpoint, as a rule that of its task's last start.
  [[nodiscard]] bool is_id_taken_at_same_endpoint(const Server& server) const;

 private:
  using Key = FixedString<24>;
  [[nodiscard]] static Key key_for(std::uint32_t backend_number, std::uint32_t id);
  /// Empty if the row holds no position.
  [[nodiscard]] Key key_of(std::uint32_t row) const;
  [[nodiscard]] std::uint32_t find(const Key& key) const;
  void rebuild();

  ServerTable& table_;
  const Registry& registry_;
  std::size_t capacity_;
  NameIndex rows_;  // By backend and position. An outdated entry matches nothing, and stays until a rebuild.
  bool is_current_ = false;
};

}  // namespace shoal::sidecar
