// Simulates address reuse with etcd. Tasks of two backends die, and new tasks take their addresses before the old keys
// have expired. Meanwhile the sidecar (KeyFacts and Core) restarts or loses its connection to etcd, etcd elects a new
// leader, and HAProxy reloads. Two properties of HAProxy's server table are checked:
//
//   - Soon after the sidecar reads a running task's key, only that task's backend sends requests to its address.
//   - If a running task has the only key for its address, the task is in rotation after 12 s without a fault.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace shoal::test::address_reuse {

inline constexpr std::string_view kWrongService = "requests reach another service";
inline constexpr std::string_view kNotServed = "a living task is out of rotation";

/// A Plant is a deliberate fault in the sidecar's input, which the simulation must detect.
enum class Plant : std::uint8_t {
  kNone,
  kDeadLeasesRenew,
  kNoLeaseRenews,
};

/// Runs one simulation, and returns an empty string on success. On failure, returns kWrongService or kNotServed
/// followed by a log of the events.
[[nodiscard]] std::string run(std::uint64_t seed, Plant plant = Plant::kNone);

}  // namespace shoal::test::address_reuse
