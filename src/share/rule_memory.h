// RuleMemory records which versions of a service existed when a traffic-splitting rule was set. It is kept apart from
// the rule's text, whose format is fixed.
//
// For example, v1 and v2 are running, and the operator sets `version=v2 100%`. If v2's tasks (instances) stop, shoal
// must tell a leftover version from a new release that replaces v2. The memory lists v1, so v1 counts as a leftover
// even if its tasks have restarted since. A v3 that is deployed later is not listed, so it counts as a new release and
// may take over.
//
// The first sidecars (shoal processes beside HAProxy) to receive a rule create its memory. From then on, the memory is
// sent along with the rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/containers.h"

namespace shoal::share {

/// A VersionId is a hash of a tag's name and value. It is stored and sent, so the hash function must not change.
using VersionId = std::uint32_t;
/// Pass an empty `value` for tasks that lack the tag. The result is never 0.
[[nodiscard]] VersionId version_id(std::string_view tag, std::string_view value);

struct RuleMemory {
  /// This many ids fit into one gossip query along with the longest rule. A full `seen` list may have dropped some
  /// versions, so is_new() then returns false for every version.
  static constexpr std::size_t kSeenMax = 9;

  // Lists, in sorted order, the versions that existed but are not named in the rule.
  InlineVector<VersionId, kSeenMax> seen{};
  bool is_complete = false;      // This is false until a sidecar has seen tasks of the backend.
  std::uint8_t rolled_back = 0;  // Bit i is set if the rule's i-th share is at 0% because of a rollback.
  VersionId previous = 0;        // This version had 100% before the current one. It is 0 if there was none.
  std::uint64_t deployment = 0;  // This is a packed DeploymentRecord, or 0 if no deployment is known.
  // The next two fields are kept in the state file and in etcd, but are not gossiped.
  VersionId earlier = 0;  // This version had 100% before `previous`, not counting versions that were rolled back.
  // Lists, in sorted order, the versions that have served in place of the chosen version, in a backend that binds
  // clients to their servers.
  InlineVector<VersionId, kSeenMax> stood_in{};

  /// Returns true if the list changed.
  bool add_stand_in(VersionId version);
  [[nodiscard]] bool has_stood_in(VersionId version) const;
  void add_seen(VersionId version);
  /// Returns true if the version certainly did not exist when the rule was set. This is meaningful only for versions
  /// that the rule does not name.
  [[nodiscard]] bool is_new(VersionId version) const;
  /// Merges another sidecar's memory of the same rule, and returns true if anything changed. The order of merges does
  /// not matter.
  bool merge(const RuleMemory& other);
  [[nodiscard]] bool operator==(const RuleMemory& other) const;
};

/// Serializes for etcd and the state file, as in "complete=1 rolled_back=2 previous=0 seen=17 seen=4711".
[[nodiscard]] std::string to_text(const RuleMemory& memory);
/// Returns nullopt for malformed text. Skips unknown fields, which a later release may add.
[[nodiscard]] std::optional<RuleMemory> parse_memory(std::string_view text);

}  // namespace shoal::share
