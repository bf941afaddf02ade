// Chooses the troubleshooting hint for a failed attempt to join a seed (an address in gossip.join), based on the error
// text.
#pragma once

#include <string_view>

namespace shoal::gossip {

/// shoal itself produces these texts for connection errors. Any other reason is an error message from the peer, or
/// describes an invalid response.
namespace seed_reason {
inline constexpr std::string_view kHungUp = "the peer closed the connection without a response";
inline constexpr std::string_view kRefused = "connection refused";
inline constexpr std::string_view kTimedOut = "timed out";
inline constexpr std::string_view kNoWay = "no route to host, or rejected by a firewall";
inline constexpr std::string_view kFailed = "the connection failed";
}  // namespace seed_reason

/// This hint is for a node started with --local, which gossips on loopback, where a firewall cannot be the cause.
inline constexpr std::string_view kNobodyOnLoopback =
    "check that a proxy or sidecar runs on this machine, or in this container, and has that gossip port";

/// Returns true if the seed could not be reached at all, and false if it was reached but rejected the join.
[[nodiscard]] inline bool is_nobody_there(std::string_view reason) {
  using namespace seed_reason;
  return reason == kRefused || reason == kTimedOut || reason == kNoWay || reason == kFailed;
}

[[nodiscard]] inline std::string_view hint_at_seed(std::string_view reason, bool has_token = false) {
  using namespace seed_reason;
  const auto says = [reason](std::string_view word) { return reason.find(word) != std::string_view::npos; };
  if (is_nobody_there(reason))
    return "check that a member runs on that address and port, and that the firewall allows TCP; a member with "
           "--local can be joined only on loopback";
  // A peer with a different gossip.label closes the connection silently, whereas a peer with a different key sends an
  // error.
  if (reason == kHungUp || says("label")) {
    return "check that gossip.label is the same on both sides, that this is a member's gossip port, and that its "
           "gossip.public_needs_key does not shut this host out";
  }
  if (says("key") || says("crypt")) {
    return has_token ? "the token is for another cluster, or has an old gossip key; get a new one from `shoal token`"
                     : "give both sides the same gossip.key, or set SHOAL_TOKEN if the cluster requires tokens";
  }
  return "check that this is the gossip port of a member with the same gossip.key and gossip.label";
}

}  // namespace shoal::gossip
