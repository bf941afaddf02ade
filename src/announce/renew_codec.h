// Encodes and decodes the request of `shoal renew`, which makes a task (a `shoal task` process) replace the server
// process that it runs. The request reuses `steer`, the gossip query for operator commands, with the command field
// `wish` set to WISH_RENEW. The response is a ReportPart, one piece of the task's JSON report on the renewal.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"

namespace shoal::announce {

struct RenewQuery {
  std::uint32_t action = 0;  // This is an admin::RenewAction, such as begin or poll.
  std::uint64_t id = 0;
  std::uint32_t offset = 0;  // The response carries the task's report starting at this byte offset.
  friend bool operator==(const RenewQuery&, const RenewQuery&) = default;
};

/// REQUIRES: `memory` has at least kPayloadBytesMax bytes.
[[nodiscard]] Bytes encode(const RenewQuery& message, MutableBytes memory);
/// Returns nullopt if the payload is malformed, or if its field `wish` is not WISH_RENEW.
[[nodiscard]] std::optional<RenewQuery> decode_renew_query(Bytes payload);

}  // namespace shoal::announce
