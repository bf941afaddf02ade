#include "sidecar/ring_positions.h"

#include <array>
#include <charconv>

#include "haproxy/server_id.h"
#include "sidecar/server_goal.h"

namespace shoal::sidecar {

void RingPositions::choose_id(std::uint32_t row) {
  if (!is_current_ || rows_.size() == capacity_) rebuild();
  Server& server = table_[row];
  const Endpoint endpoint = endpoint_of(server, registry_);
  server.retry.choose_id(endpoint);
  if (server.is_in_haproxy()) return;  // A slot has an id of its own.
  for (;; server.retry.skip_position()) {
    const Key key = key_of(row);
    const std::uint32_t holder = find(key);
    if (holder == NameIndex::kNone) return rows_.insert(key.view(), row);
    if (!same_place(endpoint_of(table_[holder], registry_), endpoint)) continue;
    // Itself, or its predecessor, which it will outlast.
    return rows_.move(key.view(), row, [this](std::uint32_t other) { return key_of(other); });
  }
}

RingPositions::Key RingPositions::key_of(std::uint32_t row) const {
  const Server& server = table_[row];
  const std::uint32_t id = server.observed().present ? server.id() : server.preferred_id();
  Key key;
  if (id == 0) return key;
  const std::uint64_t number = std::uint64_t{server.backend_number} << 32U | haproxy::ring_position(id);
  std::array<char, Key::capacity()> digits{};
  key.assign_cut({digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr});
  return key;
}

std::uint32_t RingPositions::find(const Key& key) const {
  return rows_.find(key.view(), [this](std::uint32_t row) { return key_of(row); });
}

void RingPositions::rebuild() {
  rows_.clear();
  for (const bool is_present : {true, false}) {  // One that HAProxy has cannot give way.
    for (std::uint32_t row = 0; row < table_.size(); ++row) {
      if (table_[row].observed().present != is_present) continue;
      const Key key = key_of(row);
      if (!key.empty() && find(key) == NameIndex::kNone) rows_.insert(key.view(), row);
    }
  }
  is_current_ = true;
}

}  // namespace shoal::sidecar
