// Parses haproxy.backend.NAME.members, which restricts by address and tag which tasks may join a backend.
#pragma once

#include <string>
#include <string_view>

#include "config/config.h"
#include "config/settings.h"

namespace shoal::config {

inline constexpr std::string_view kMembersKey = "haproxy.backend.NAME.members";
/// This is the syntax of one entry in the `members` list. An entry for a tag must not be split at its space.
inline constexpr std::string_view kMemberRule = "CIDR|tag NAME=VALUE";

/// Returns true if the entry begins with the word "tag", even if the rest is invalid.
[[nodiscard]] bool is_tag_rule(std::string_view text);
/// Parses entries such as "10.1.0.0/16", "10.1.0.7" and "tag team=web". Returns an error message, or "" on success.
[[nodiscard]] std::string read_member_rules(const Words& words, PoolMembers& out);

}  // namespace shoal::config
