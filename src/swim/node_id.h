// A random number that tells a node from any other that has had its address, or even its name.
//
// Addresses are reused, also by other clusters, and gossip goes on for a while to one whose member has died. So each
// message names the id of the member that it is for, and whoever has another id drops it. The id travels as the last
// bytes of a member's Meta, which serf passes on and does not read. docs/wire-protocol.md has the format.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/endpoint.h"

namespace shoal::swim {

using NodeId = std::uint32_t;
inline constexpr NodeId kNoId = 0;                // Of a stock agent or an older shoal, which take whatever comes.
inline constexpr NodeId kUnknownId = UINT32_MAX;  // In a ping for somebody whom the sender knows by name only.

inline constexpr std::size_t kIdBytes = 5;       // In a Meta, with the marker.
inline constexpr std::uint8_t kIdMarker = 0xc1;  // Occurs neither in UTF-8 nor as a msgpack type.

/// Where a message goes, and whom it is for.
struct Destination {
  /// An address alone means whoever is there: a seed, or the sender of what is being answered.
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
