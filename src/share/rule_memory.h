// What a rule remembers of the moment at which it was set. The rule's text cannot say this, because older members must
// still be able to read the text.
//
// For example, v1 and v2 run, and the operator sets `version=v2 100%`. The memory then lists v1. However often and in
// whatever order the tasks restart, v1 stays on standby. A later v3 is not listed, so it may succeed v2.
//
// The first sidecars that hear of a rule make its memory, and from then on the memory travels with the rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/containers.h"

namespace shoal::share {

/// A VersionId stands for a tag with its value. It is stored and sent, so the way to compute it must not change.
using VersionId = std::uint32_t;
/// The value is empty for tasks that lack the tag. The result is never 0.
[[nodiscard]] VersionId version_id(std::string_view tag, std::string_view value);

struct RuleMemory {
  /// This many fit into one gossip query beside the longest rule. A full list stands for every version.
  static constexpr std::size_t kSeenMax = 9;

  InlineVector<VersionId, kSeenMax> seen{};  // The versions that existed and that the rule does not name, sorted.
  bool is_complete = false;                  // This is false until a sidecar has seen tasks of the backend.
  std::uint8_t rolled_back = 0;              // A bit for each share whose 0% is a rollback.
  VersionId previous = 0;                    // The version that had 100% before the present one, or 0.

  void add_seen(VersionId version);
  /// Returns true if the version certainly did not exist when the rule was set.
  [[nodiscard]] bool is_new(VersionId version) const;
  /// Adds what another sidecar remembers of the same rule, and returns true if that was news. The order of merges does
  /// not matter.
  bool merge(const RuleMemory& other);
  [[nodiscard]] bool operator==(const RuleMemory& other) const;
};

/// Returns the form for etcd and the state file, such as "complete=1 rolled_back=2 previous=0 seen=17 seen=4711".
[[nodiscard]] std::string to_text(const RuleMemory& memory);
/// Returns nothing for a damaged text. Names that a later release may add are skipped.
[[nodiscard]] std::optional<RuleMemory> parse_memory(std::string_view text);

}  // namespace shoal::share
