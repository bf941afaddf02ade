// Translates the settings into the options of the serf node and of its seeds.
#pragma once

#include <cstddef>

#include "base/containers.h"
#include "base/endpoint.h"
#include "config/config.h"
#include "serf/node.h"
#include "serf/seeds.h"

namespace shoal::gossip {

inline constexpr std::size_t kInboundStreams = 16;
inline constexpr std::size_t kOutboundStreams = 8;

/// Returns the capacity of the member table. It is small if gossip is off, since this node is then the only member.
[[nodiscard]] std::size_t members_max(const config::Gossip& gossip);
/// Returns gossip.allow in the form that the node takes.
[[nodiscard]] InlineVector<Cidr, 32> allowed_ranges(const config::Gossip& gossip);
/// Returns the options that follow from the settings. The caller adds keys, entropy, and what the snapshot holds.
[[nodiscard]] serf::NodeOptions node_options(const config::Config& config, const Endpoint& advertise);
[[nodiscard]] serf::SeedOptions seed_options(const config::Config& config);

}  // namespace shoal::gossip
