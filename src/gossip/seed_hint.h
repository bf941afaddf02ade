// Chooses the troubleshooting hint for a failed attempt to join a seed (an address in gossip.join), based on the error
// text.
#pragma once

#include <cstdint>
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

enum class SeedFault : std::uint8_t {
  kNobodyThere,  // The seed could not be reached at all. In the other cases it was reached, but rejected the join.
  kLabel,
  kKey,
  kOther,
};

/// Decodes the error of a join. The gossip protocol has only text for it, and a peer of any release may have written
/// it.
[[nodiscard]] inline SeedFault seed_fault_of(std::string_view reason) {
  using namespace seed_reason;
  const auto says = [reason](std::string_view word) { return reason.find(word) != std::string_view::npos; };
  if (reason == kRefused || reason == kTimedOut || reason == kNoWay || reason == kFailed)
    return SeedFault::kNobodyThere;
  // A peer with a different gossip.label closes the connection silently, whereas a peer with a different key sends an
  // error.
  if (reason == kHungUp || says("label")) return SeedFault::kLabel;
  return says("key") || says("crypt") ? SeedFault::kKey : SeedFault::kOther;
}

[[nodiscard]] inline bool hint_names_gossip_key(SeedFault fault, bool has_token) {
  return fault == SeedFault::kOther || (fault == SeedFault::kKey && !has_token);
}

[[nodiscard]] inline std::string_view hint_at_seed(SeedFault fault, bool has_token = false) {
  if (fault == SeedFault::kNobodyThere)
    return "check that a member runs on that address and port, and that the firewall allows TCP; a member with "
           "--local, or with neither a gossip key nor a gossip address in its settings, listens only on loopback";
  if (fault == SeedFault::kLabel) {
    return "check that gossip.label is the same on both sides, that this is a member's gossip port, and that the "
           "member's log does not say that it has refused this host";
  }
  if (fault == SeedFault::kKey) {
    return has_token
               ? "the token is for another cluster, or has an old gossip key that no proxy has replaced; get a new "
                 "one from `shoal token`"
               : "if the proxy requires tokens, as the packaged one does, set SHOAL_TOKEN to what root gets from "
                 "`shoal token --route ROUTE` on its host; otherwise give both sides the same gossip.key";
  }
  return "check that this is the gossip port of a member with the same gossip.key and gossip.label";
}

}  // namespace shoal::gossip
