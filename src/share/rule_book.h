// The rules that commands have set, one for each backend. Books converge whatever the order in which they hear of
// rules: the highest version wins, and of equal versions the greater text. A cleared rule stays as an empty text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/containers.h"
#include "share/rule.h"
#include "share/rule_memory.h"

namespace shoal::share {

/// Backends with a rule. Commands refuse one more; the book has room for cleared ones beside them.
inline constexpr std::size_t kRulesMax = 64;
/// Exact as a JSON number.
inline constexpr std::uint64_t kVersionMax = (std::uint64_t{1} << 53) - 1;

struct VersionedRule {
  FixedString<64> backend;
  std::uint64_t version = 0;           // Unix milliseconds of the command, but above every version that it has seen.
  RuleText text;                       // Empty: cleared.
  std::optional<RuleMemory> memory{};  // Older members drop this, so neither the order nor the digest depends on it.

  [[nodiscard]] bool is_newer_than(const VersionedRule& other) const {
    return version != other.version ? version > other.version : text.view() > other.text.view();
  }
};

class RuleBook {
 public:
  static constexpr std::size_t kCapacity = 4 * kRulesMax;

  /// True if the book has changed. Takes no text that is not a rule. A full book gives up its oldest cleared rule, or
  /// else its oldest. Two copies of one rule merge their memories.
  bool merge(const VersionedRule& rule);

  /// Null: none, not even a cleared one.
  [[nodiscard]] const VersionedRule* find(std::string_view backend) const;
  /// Sorted by backend.
  [[nodiscard]] std::span<const VersionedRule> all() const { return rules_.view(); }
  /// Those that are not cleared.
  [[nodiscard]] std::size_t in_force() const;
  /// Equal for equal books; 0 only for an empty one.
  [[nodiscard]] std::uint64_t digest() const { return digest_; }
  /// Counts the merges that have changed the book, also those that have changed only a memory.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

 private:
  [[nodiscard]] std::size_t position(std::string_view backend) const;
  [[nodiscard]] bool make_room_for(const VersionedRule& rule);

  FixedVector<VersionedRule> rules_{kCapacity};
  std::uint64_t digest_ = 0;
  std::uint64_t changes_ = 0;
};

}  // namespace shoal::share
