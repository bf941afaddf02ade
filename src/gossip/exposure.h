// Assesses whether outsiders can join the gossip cluster. The log, `shoal doctor`, `shoal status` and the status page
// all show the result.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "admin/findings.h"
#include "config/config.h"

namespace shoal::gossip {

/// judge_exposure puts this value in `Finding::about`, as the setting that the finding concerns.
inline constexpr std::string_view kAboutExposure = "gossip.key";

/// Surroundings holds the facts about the network that cannot be derived from the settings.
struct Surroundings {
  std::span<const IpAddress> host_addresses{};
  IpAddress advertised{};  // This is empty until the advertised address is known.
  // This is the public address of one live member, or empty if no member has a public address.
  IpAddress public_member{};
};

/// Returns a finding if gossip has no encryption key. The finding is an error if this node or another member uses a
/// public address, and informational if this node listens on a private address. Gossip on loopback alone gives no
/// finding.
///
/// A wildcard bind address counts as all of the host's addresses that it accepts connections on. A restrictive
/// gossip.allow changes the finding's text but not its severity, because source addresses can be forged.
[[nodiscard]] std::optional<admin::Finding> judge_exposure(const config::Gossip& gossip, const Surroundings& around);

}  // namespace shoal::gossip
