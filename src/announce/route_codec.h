// Encodes and decodes the gossip query `routes`, with which proxies copy each other's routes page by page, and the
// routes in a task's announcement to the sidecars (proto/shoal.proto).
#pragma once

#include <optional>
#include <string_view>

#include "announce/codec.h"
#include "route/peer_sync.h"
#include "route/route.h"

namespace shoal::announce {

inline constexpr std::string_view kRoutesQuery = "routes";

/// Both overloads encode into `memory` and return the bytes written. REQUIRES: `memory` has at least kPayloadBytesMax
/// bytes.
[[nodiscard]] Bytes encode(const route::PageRequest& message, MutableBytes memory);
[[nodiscard]] Bytes encode(const route::Page& message, MutableBytes memory);
/// Returns the encoded `announcement` with `routes` appended. REQUIRES: routes.announced_size() is at most
/// route::kAnnouncedSizeMax.
[[nodiscard]] Bytes with_routes(Bytes announcement, const route::Declaration& routes, MutableBytes memory,
                                bool is_on_trial = false);

[[nodiscard]] std::optional<route::PageRequest> decode_routes_request(Bytes payload);
[[nodiscard]] std::optional<route::Page> decode_routes_page(Bytes payload);
/// Returns nullopt if the announcement is malformed, or has neither routes nor options.
[[nodiscard]] std::optional<route::Declaration> decode_announced_routes(Bytes announcement);
/// Returns true if the announcement says that a reload has changed its routes, and may yet undo that.
[[nodiscard]] bool has_routes_on_trial(Bytes announcement);

}  // namespace shoal::announce
