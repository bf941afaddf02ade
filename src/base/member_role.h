// Defines the roles of cluster members, as published in the gossip tag `role`.
#pragma once

#include <cstdint>
#include <string_view>

namespace shoal {

/// kOther is any other program that speaks serf's protocol.
enum class MemberRole : std::uint8_t { kSidecar, kTask, kOther };

inline constexpr std::string_view kRoleTag = "role";

[[nodiscard]] constexpr MemberRole decode_role(std::string_view tag_value) {
  if (tag_value == "sidecar") return MemberRole::kSidecar;
  return tag_value == "task" ? MemberRole::kTask : MemberRole::kOther;
}

}  // namespace shoal
