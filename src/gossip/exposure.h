// Whether strangers can join the cluster. The log, `shoal doctor`, `shoal status` and the page all show this verdict.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "admin/findings.h"
#include "config/config.h"

namespace shoal::gossip {

/// The `about` of the verdict's finding.
inline constexpr std::string_view kAboutExposure = "gossip.key";

/// What the settings alone do not tell.
struct Surroundings {
  std::span<const IpAddress> host_addresses{};
  IpAddress advertised{};     // Empty if it is not known yet.
  IpAddress public_member{};  // The address of a living member, if there is one with a public address.
};

/// Returns an error if gossip has no key and is open on a public address or has a member there, an info if it is open
/// on a private address, and nothing if it has a key or stays on loopback. A wildcard stands for the host's addresses
/// in the families that it accepts. gossip.allow softens only the words, because a source address can be forged.
[[nodiscard]] std::optional<admin::Finding> judge_exposure(const config::Gossip& gossip, const Surroundings& around);

}  // namespace shoal::gossip
