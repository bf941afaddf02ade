// NodeId is a random number that distinguishes a node from earlier nodes with the same address or even the same name.
//
// Members keep gossiping to a dead member's address for a while, and a new node, possibly of another cluster, may have
// that address by then. So a message can carry the id of its intended recipient, and a node with a different id drops
// the message. Any node accepts messages for kNoId or kUnknownId. A member publishes its id in the last bytes of its
// metadata (memberlist's Meta field), which serf forwards without reading them. proto/wire-protocol.md has the
// format.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/endpoint.h"

namespace shoal::swim {

using NodeId = std::uint32_t;
// Stock serf agents and older versions of shoal have no id, and accept every message.
inline constexpr NodeId kNoId = 0;
// A node uses this id when it pings, on another member's behalf, a target that it does not know. The target responds as
// usual, but does not take the ping as a sign that the sender counts it as a member.
inline constexpr NodeId kUnknownId = UINT32_MAX;

inline constexpr std::size_t kIdBytes = 5;       // In the metadata, an id takes one marker byte plus four bytes.
inline constexpr std::uint8_t kIdMarker = 0xc1;  // This byte is neither valid in UTF-8 nor a msgpack type.

/// Holds the address and id of a message's recipient.
struct Destination {
  /// Without an id, the message is for whichever node has the address. That suits replies, and messages to a seed (an
  /// address configured for joining the cluster).
  Destination(const Endpoint& at = {}, NodeId of = kNoId) : address(at), id(of) {}  // NOLINT(*-explicit-*)

  Endpoint address;
  NodeId id;
};

[[nodiscard]] inline NodeId id_from(std::uint64_t random) { return static_cast<NodeId>(random % (kUnknownId - 1)) + 1; }

inline void put_id(ByteWriter& meta, NodeId id) {
  meta.u8(kIdMarker);
  meta.u32(id);
}

[[nodiscard]] inline NodeId id_in(Bytes meta) {
  if (meta.size() < kIdBytes || meta[meta.size() - kIdBytes] != kIdMarker) return kNoId;
  return ByteReader(meta.last(sizeof(NodeId))).u32();
}

}  // namespace shoal::swim
