// A book travels in pages that each fit into one gossip query. The newest rules come first, so that two books that
// differ by the last command are equal after one page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/containers.h"
#include "share/rule_book.h"

namespace shoal::share {

struct RulePage {
  static constexpr std::size_t kRulesMost = 16;
  /// Of all rules on the wire, each counted as its backend, its text, its memory and kRuleOverhead. Any one rule fits.
  static constexpr std::size_t kBytesMost = 440;
  static constexpr std::size_t kRuleOverhead = 17;
  static constexpr std::size_t kMemoryOverhead = 14;  // A memory takes this much beside its list of versions.

  std::uint64_t digest = 0;  // Of the sender's whole book.
  InlineVector<VersionedRule, kRulesMost> rules;
  /// A position in the book of the member that is asked: where the answer is to begin, and in it, where it has ended.
  std::uint32_t position = 0;
};

/// The rules from that position on. A rule that the book takes meanwhile moves others back, so none is skipped.
[[nodiscard]] RulePage page_of(const RuleBook& book, std::size_t position);
/// What a task's announcement carries: that backend's rule, or the first page if the task does not know its backend.
[[nodiscard]] RulePage page_for(const RuleBook& book, std::string_view backend);

}  // namespace shoal::share
