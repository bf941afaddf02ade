#include "gossip/exposure.h"

#include <algorithm>
#include <string>

#include "config/private_ranges.h"

namespace shoal::gossip {
namespace {

constexpr const char* kCloseGossip =
    "on one machine, start the proxy and every task with --local; on several, set SHOAL_GOSSIP_KEY everywhere to one "
    "key from `shoal keygen`";

/// Returns the listening address that outsiders are most likely to reach, or an empty address if gossip listens only on
/// loopback.
IpAddress widest_listener(const IpAddress& bound, std::span<const IpAddress> host_addresses) {
  if (!bound.is_unspecified()) return bound.is_loopback() ? IpAddress() : bound;
  IpAddress found;
  for (const IpAddress& address : host_addresses) {
    // 0.0.0.0 accepts only IPv4, whereas [::] accepts both families.
    if (address.is_loopback() || (bound.is_v4() && !address.is_v4())) continue;
    if (config::is_public(address)) return address;
    if (found.empty() || found.is_link_local()) found = address;
  }
  return found;
}

bool admits_only_private(const config::Gossip& gossip) {
  const auto is_private = [](const Cidr& range) {
    const auto covers = [&range](const Cidr& known) { return known.bits <= range.bits && known.contains(range.addr); };
    return std::any_of(config::private_ranges().begin(), config::private_ranges().end(), covers);
  };
  return gossip.is_allow_implied ||
         (!gossip.allow.empty() && std::all_of(gossip.allow.begin(), gossip.allow.end(), is_private));
}

admin::Finding exposure_finding(std::string_view how, const IpAddress& address, const char* matters,
                                admin::Severity severity) {
  return {std::string(kAboutExposure), "gossip has no key, and " + std::string(how).append(to_text(address).view()),
          matters, kCloseGossip, severity};
}

}  // namespace

std::optional<admin::Finding> judge_exposure(const config::Gossip& gossip, const Surroundings& around) {
  if (!gossip.enabled || gossip.has_key()) return std::nullopt;
  const IpAddress listener = widest_listener(gossip.bind.addr, around.host_addresses);
  const char* const matters =
      admits_only_private(gossip)
          ? "members from public addresses are refused, but a stranger who forges a source address can still disturb "
            "the cluster"
          : "anyone who reaches a gossip port can add servers, take over routes and stop tasks";
  if (config::is_public(listener)) {
    return exposure_finding("listens on the public address ", listener, matters, admin::kError);
  }
  if (config::is_public(around.advertised)) {
    return exposure_finding("advertises the public address ", around.advertised, matters, admin::kError);
  }
  if (!around.public_member.empty()) {
    return exposure_finding("a member has the public address ", around.public_member, matters, admin::kError);
  }
  if (listener.empty()) return std::nullopt;
  admin::Finding finding =
      exposure_finding("listens on the private address ", listener,
                       "anyone in that network, or behind a port that is forwarded to it, can join", admin::kInfo);
  // Mark the finding as probably intentional, because many clusters trust their private network.
  finding.intended = true;
  return finding;
}

}  // namespace shoal::gossip
