#include "sidecar/runtime/ring_positions.h"

#include "base/hash.h"
#include "haproxy/server_id.h"
#include "sidecar/table/server_task.h"

namespace shoal::sidecar {
namespace {

/// Returns a nonzero key that is unique for each backend and position on its consistent hash ring.
std::uint64_t position_hash(const Server& server, std::uint32_t id) {
  return mix64(std::uint64_t{server.backend_number + 1} << 32U | haproxy::ring_position(id));
}

}  // namespace

void RingPositions::choose_id(std::uint32_t row) {
  if (!is_current_) rebuild();
  Server& server = table_[row];
  const Endpoint endpoint = endpoint_of(server, registry_);
  haproxy::ServerId id = server.retry.id();
  id.set_endpoint(endpoint);
  // The loop is skipped for a `server-template` slot, which already has an id.
  for (; !server.is_in_haproxy(); id.on_taken(false)) {
    const std::uint64_t position = position_hash(server, id.value());
    const std::uint32_t holder = rows_.find(position, [&](std::uint32_t i) { return position_of(i) == position; });
    const Server& other = holder == ServerTable::kNone ? server : table_[holder];
    if (&other != &server && !same_place(endpoint_of(other, registry_), endpoint)) continue;
    // `other` is either this server, or an older server at the same address that will be deleted. Only the low bits of
    // an id determine the position, so keep those and change the high bits. HAProxy logs an alert for a duplicate id.
    if (other.observed().present) id.follow(other.id());
    rows_.set(row, 0);  // Remove and reinsert the row, so that find() returns it first.
    rows_.set(row, position);
    break;
  }
  server.retry.set_id(id);
}

bool RingPositions::is_id_taken_at_same_endpoint(const Server& server) const {
  for (const Server& other : table_.rows()) {
    const std::uint32_t id = other.observed().present ? other.id() : other.preferred_id();
    if (id != server.preferred_id() || &other == &server || !other.used || other.backend != server.backend) continue;
    if (same_place(endpoint_of(other, registry_), endpoint_of(server, registry_))) return true;
  }
  return false;
}

std::uint64_t RingPositions::position_of(std::uint32_t row) const {
  const Server& server = table_[row];
  if (server.observed().present) return position_hash(server, server.id());
  // A server that is absent from HAProxy keeps its position only while its address is unchanged. The row of a task that
  // has moved or ended can survive a reload, and must not block the position.
  const bool may_return = server.retry.id().is_for(endpoint_of(server, registry_));
  return may_return ? position_hash(server, server.preferred_id()) : 0;
}

void RingPositions::rebuild() {
  for (std::uint32_t row = 0; row < table_.size(); ++row) rows_.set(row, 0);
  // Insert the servers that exist in HAProxy last, so that find() returns them first. Their ids cannot change.
  for (const bool is_present : {false, true}) {
    for (std::uint32_t row = table_.size(); row-- > 0;) {
      if (table_[row].observed().present == is_present) rows_.set(row, position_of(row));
    }
  }
  is_current_ = true;
}

}  // namespace shoal::sidecar
