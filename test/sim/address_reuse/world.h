// Tasks of two backends die and take each other's addresses, while their keys in etcd last until their leases end. The
// sidecar (KeyFacts and Core) is restarted and loses etcd, etcd changes its leader, and HAProxy is reloaded. Judged by
// HAProxy's table:
//
//   - soon after a sidecar has read a living task's key, no server of the other backend serves at its address
//   - a living task whose key is the only one for its address is in rotation after two renewals of its lease
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace shoal::test::address_reuse {

inline constexpr std::string_view kWrongService = "requests reach another service";
inline constexpr std::string_view kNotServed = "a living task is out of rotation";

/// Faults in what the sidecar is told.
enum class Plant : std::uint8_t {
  kNone,
  kDeadLeasesRenew,
  kNoLeaseRenews,
};

/// One of the two findings, followed by what had happened; empty if nothing was found.
[[nodiscard]] std::string run(std::uint64_t seed, Plant plant = Plant::kNone);

}  // namespace shoal::test::address_reuse
