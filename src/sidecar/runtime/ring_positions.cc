#include "sidecar/runtime/ring_positions.h"

#include <array>
#include <charconv>

#include "haproxy/server_id.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {

void RingPositions::choose_id(std::uint32_t row) {
  if (!is_current_ || rows_.size() == capacity_) rebuild();
  Server& server = table_[row];
  const Endpoint endpoint = endpoint_of(server, registry_);
  haproxy::ServerId id = server.retry.id();
  id.set_endpoint(endpoint);
  for (; !server.is_in_haproxy(); id.on_taken(false)) {  // A slot has an id of its own.
    const Key key = key_for(server.backend_number, id.value());
    const std::uint32_t holder = find(key);
    if (holder == NameIndex::kNone) {
      rows_.insert(key.view(), row);
      break;
    }
    const Server& other = table_[holder];
    if (!same_place(endpoint_of(other, registry_), endpoint)) continue;
    // Itself, or its predecessor, which it will outlast. HAProxy logs an alert for each id that is in use.
    if (other.observed().present) id.follow(other.id());
    rows_.move(key.view(), row, [this](std::uint32_t each) { return key_of(each); });
    break;
  }
  server.retry.set_id(id);
}

bool RingPositions::is_id_taken_at_same_endpoint(const Server& server) const {
  for (std::uint32_t row = 0; row < table_.size(); ++row) {
    const Server& other = table_[row];
    const std::uint32_t id = other.observed().present ? other.id() : other.preferred_id();
    if (id != server.preferred_id() || &other == &server || !other.used || other.backend != server.backend) continue;
    if (same_place(endpoint_of(other, registry_), endpoint_of(server, registry_))) return true;
  }
  return false;
}

RingPositions::Key RingPositions::key_for(std::uint32_t backend_number, std::uint32_t id) {
  const std::uint64_t number = std::uint64_t{backend_number} << 32U | haproxy::ring_position(id);
  std::array<char, Key::capacity()> digits{};
  Key key;
  key.assign_cut({digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr});
  return key;
}

RingPositions::Key RingPositions::key_of(std::uint32_t row) const {
  const Server& server = table_[row];
  if (server.observed().present) return key_for(server.backend_number, server.id());
  // Not one whose task has moved or ended: its row may outlast a reload.
  const bool may_return = server.retry.id().is_for(endpoint_of(server, registry_));
  return may_return ? key_for(server.backend_number, server.preferred_id()) : Key();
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
