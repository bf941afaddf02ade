// The wire form of `shoal renew`. The request is a `steer` query with a wish of its own, which older tasks refuse. The
// answer is a ReportPart.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"

namespace shoal::announce {

struct RenewQuery {
  std::uint32_t action = 0;  // See RenewRequest in shoal.proto.
  std::uint64_t id = 0;
  std::uint32_t offset = 0;  // The answer holds the report from this byte on.
  friend bool operator==(const RenewQuery&, const RenewQuery&) = default;
};

/// REQUIRES: kPayloadBytesMax of memory.
[[nodiscard]] Bytes encode(const RenewQuery& message, MutableBytes memory);
/// Returns nothing for a damaged payload, and for a `steer` query with any other wish.
[[nodiscard]] std::optional<RenewQuery> decode_renew_query(Bytes payload);

}  // namespace shoal::announce
