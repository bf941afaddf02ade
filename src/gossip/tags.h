// The tags that this node publishes: shoal's own, followed by the operator's.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "config/config.h"

namespace shoal::gossip {

using Tags = std::vector<std::pair<std::string, std::string>>;

/// This tag tells shoal from a Go prototype or a stock agent with the same role. Its value is the version of our
/// queries.
inline constexpr std::string_view kShoalTag = "shoal";
/// From version 2 on, a sidecar supports several backends for one task. From 3 on, a member supports rules for shares.
inline constexpr std::string_view kShoalTagValue = "3";

/// Returns the version in a value of kShoalTag: 0 if the member is not shoal, and 1 if the value is not a number.
[[nodiscard]] std::uint32_t shoal_version(std::string_view tag);

/// Returns all tags of a node with this role and state.
[[nodiscard]] Tags tags_of(std::span<const config::Tag> operators, std::string_view role, std::string_view state);
/// Fails unless these tags and shoal's own fit into a member's 512 bytes in every role and state.
[[nodiscard]] Result<void> check_tags(std::span<const config::Tag> operators);
/// Encodes the tags as a member's metadata. The result is empty if they do not fit into `memory`.
[[nodiscard]] Bytes encode_meta(const Tags& tags, MutableBytes memory);

/// Deletes the tags in `without`, then sets those in `with`. After an error, `operators` is unchanged.
[[nodiscard]] Result<void> change_tags(std::vector<config::Tag>& operators, std::span<const std::string_view> without,
                                       std::span<const std::pair<std::string_view, std::string_view>> with);

}  // namespace shoal::gossip
