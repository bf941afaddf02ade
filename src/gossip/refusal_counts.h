// Reports how many gossip messages the node has dropped, by reason, for the metrics and for the log.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "base/log.h"
#include "serf/node.h"

namespace shoal::gossip {

using RefusalVisitor = std::function<void(std::string_view reason, std::uint64_t count)>;

/// Calls `visit` for every reason, even if its count is 0.
void each_refusal(const serf::Node& node, const RefusalVisitor& visit);
/// Logs one line with the counts, unless they are all 0.
void log_refusals(const serf::Node& node, Log& log);

}  // namespace shoal::gossip
