// Splits a RuleBook (a member's traffic-splitting rules) into pages that each fit into one gossip query. The newest
// rules come first, so one page is enough to sync two books that differ only in the latest change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/containers.h"
#include "share/rule_book.h"

namespace shoal::share {

struct RulePage {
  static constexpr std::size_t kRulesMost = 16;
  /// Limits the encoded size of a page's rules. A rule takes kRuleOverhead plus the sizes of its `backend`, `text` and
  /// `memory` fields. Even the largest rule fits.
  static constexpr std::size_t kBytesMost = 440;
  static constexpr std::size_t kRuleOverhead = 17;
  // A rule's optional `memory` field, which lists the versions that were running when the rule was set, takes this many
  // bytes plus that list.
  static constexpr std::size_t kMemoryOverhead = 23;
  // A rule's optional `seal` field takes this many bytes. The seal of a page's first rule comes on top of kBytesMost.
  static constexpr std::size_t kSealSize = 18;

  std::uint64_t digest = 0;  // This is the hash of the sender's whole book.
  InlineVector<VersionedRule, kRulesMost> rules;
  /// This is an index into the responder's book. In a request it says where the response should begin, and in a
  /// response it says where the next page begins.
  std::uint32_t position = 0;
};

/// Returns the page that begins at `position`. A rule that is added between two calls shifts older rules to higher
/// positions, so they may be repeated but are never skipped.
[[nodiscard]] RulePage page_of(const RuleBook& book, std::size_t position);
/// Returns the page that a task sends when it announces itself to a sidecar. It holds the rule of `backend`, or is the
/// book's first page if `backend` is empty.
[[nodiscard]] RulePage page_for(const RuleBook& book, std::string_view backend);

}  // namespace shoal::share
