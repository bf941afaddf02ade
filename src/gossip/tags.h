// Builds the gossip tags that this node publishes. shoal's built-in tags come first, followed by the tags that the
// operator configured (`operators` below).
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "config/config.h"
#include "serf/members.h"

namespace shoal::gossip {

using Tags = std::vector<std::pair<std::string, std::string>>;

/// This tag distinguishes shoal from other serf members with the same role tag, such as a stock serf agent or shoal's
/// Go prototype. Its value is the version of shoal's query protocol.
inline constexpr std::string_view kShoalTag = "shoal";
inline constexpr std::string_view kShoalTagValue = "3";

/// Returns true if the member has kShoalTag, and so understands shoal's own queries.
[[nodiscard]] bool runs_shoal(const serf::Member& member);

[[nodiscard]] Tags tags_of(std::span<const config::Tag> operators, std::string_view role, std::string_view state);
/// Fails unless the operator's tags and the built-in tags together fit into serf's 512 bytes of metadata, in every role
/// and state.
[[nodiscard]] Result<void> check_tags(std::span<const config::Tag> operators);
/// Encodes the tags as a member's metadata. The result is empty if they do not fit into `memory`.
[[nodiscard]] Bytes encode_meta(const Tags& tags, MutableBytes memory);

/// Deletes the tags in `without`, then sets those in `with`. After an error, `operators` is unchanged.
[[nodiscard]] Result<void> change_tags(std::vector<config::Tag>& operators, std::span<const std::string_view> without,
                                       std::span<const std::pair<std::string_view, std::string_view>> with);

}  // namespace shoal::gossip
