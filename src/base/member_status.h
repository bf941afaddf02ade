// Defines the states that a cluster member can have in gossip.
#pragma once

#include <cstdint>

namespace shoal {

enum class MemberStatus : std::uint8_t {
  kAlive,
  kSuspect,  // The member is suspected of having failed, but still counts as alive.
  kLeaving,  // The member has announced that it is leaving.
  kLeft,
  kFailed,      // Gossip has declared the member dead.
  kReaped,      // Gossip has removed the member from its list.
  kRemembered,  // The member was loaded from the sidecar's state file, and gossip has not reported it yet.
};

[[nodiscard]] constexpr bool is_here(MemberStatus status) {
  return status == MemberStatus::kAlive || status == MemberStatus::kSuspect;
}

}  // namespace shoal
