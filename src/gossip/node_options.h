// Translates shoal's settings into options for the serf node and for joining its seeds (the addresses in gossip.join).
#pragma once

#include <cstddef>

#include "base/containers.h"
#include "base/endpoint.h"
#include "config/config.h"
#include "serf/node.h"
#include "serf/seeds.h"

namespace shoal::gossip {

/// These limit the concurrent TCP connections for gossip, and so their memory. Further inbound connections are closed.
inline constexpr std::size_t kInboundStreams = 16;
inline constexpr std::size_t kOutboundStreams = 8;

/// Returns the capacity of the member table. It is small if gossip is off, since this node is then the only member.
[[nodiscard]] std::size_t members_max(const config::Gossip& gossip);
/// Returns the options that follow from the settings. The caller adds the encryption keys, the entropy, and the state
/// saved in serf's snapshot file.
[[nodiscard]] serf::NodeOptions node_options(const config::Config& config, const Endpoint& advertise);
[[nodiscard]] serf::SeedOptions seed_options(const config::Config& config);

}  // namespace shoal::gossip
