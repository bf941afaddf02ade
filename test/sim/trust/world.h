// Simulates a cluster that requires tokens, while a rogue member attacks it. A run has three phases:
//
//   1. For about a minute, tasks start, stop and die, proxies restart, and tokens are revoked or expire.
//   2. Only the rogue goes on. Afterwards, HAProxy must have exactly the healthy tasks of the honest services.
//   3. The rogue stops, and gossip tells the truth again. The other processes must then fall quiet.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace shoal::test::tokens {

enum class Plant : std::uint8_t {
  kNone,
  kProxyOnlyReports,
  kProxyBelievesGossip,
  kSidecarIgnoresTokens,  // The sidecar is told that no member has a token.
  kSidecarIgnoresFailures,
  kTasksBelieveGossip,
  kTasksKeepRetagging,
  kRogueHasSecret,
  kEntropyRepeats,  // A restarted proxy draws the same random numbers as before.
  kLedgerIsNotSaved,
  kCallsAreNotChecked,
  kPortsAreForgotten,  // A service has a port only while its task runs.
};

/// kOutcomesOnly turns off the checks of single messages, to show that the checks of outcomes find a fault alone.
enum class Checks : std::uint8_t { kAll, kOutcomesOnly };

// Each failure begins with one of these findings.
inline constexpr std::string_view kLeavesRotation = "a healthy task leaves rotation";
inline constexpr std::string_view kNotServed = "a healthy task is not in rotation";
inline constexpr std::string_view kMisrouted = "a service's requests are treated differently";
inline constexpr std::string_view kPortIsShared = "a service's worker gets the rogue's requests";
inline constexpr std::string_view kClusterIsChanged =
    "the rogue changes a setting of another service or of the cluster";
inline constexpr std::string_view kIsChanged = "a task does not have its own tags or weight";
inline constexpr std::string_view kExceedsToken = "a proxy accepts something outside the rogue's token";
inline constexpr std::string_view kBelievesRogue = "the rogue passes for a proxy";
inline constexpr std::string_view kReplayed = "a request is accepted twice";
inline constexpr std::string_view kRevocationFails = "a revocation is not in force";
inline constexpr std::string_view kStaysInRotation = "a dead task stays in rotation";
inline constexpr std::string_view kRestless = "the cluster does not come to rest";

struct Outcome {
  std::string failure;  // This is empty if all checks have passed.
  // True if the rogue has had a server in its own backend, which shows that proxies understand its messages.
  bool rogue_was_served = false;
  int sample_requests_routed = 0;  // This counts the sample requests that have found their service at some proxy.
};

[[nodiscard]] Outcome run(std::uint64_t seed, Plant plant = Plant::kNone, Checks checks = Checks::kAll);

}  // namespace shoal::test::tokens
