// RuleBook stores the traffic-splitting rules that commands have set, one per backend. The members' books converge in
// whatever order they receive the rules: the highest version wins, and a tie goes to the text that sorts last. A
// cleared rule is kept as a tombstone with empty text.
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

/// Commands refuse to set rules for more than this many backends. The book has extra room for cleared rules.
inline constexpr std::size_t kRulesMax = 64;
/// Versions up to this limit can be represented exactly as JSON numbers (doubles).
inline constexpr std::uint64_t kVersionMax = (std::uint64_t{1} << 53) - 1;

struct VersionedRule {
  FixedString<64> backend;
  // This is the command's Unix time in ms, raised if necessary to exceed all versions known to the command.
  std::uint64_t version = 0;
  RuleText text;  // The text is empty if the rule was cleared.
  // Records which releases of the service were running when the rule was set. A copy of the rule may lack this
  // field, so it affects neither is_newer_than() nor RuleBook::digest().
  std::optional<RuleMemory> memory{};
  // In a cluster with tokens, this MAC shows that a proxy has accepted the rule. It is not part of the digest either.
  FixedBytes<16> seal{};

  [[nodiscard]] bool is_newer_than(const VersionedRule& other) const {
    return version != other.version ? version > other.version : text.view() > other.text.view();
  }
};

class RuleBook {
 public:
  static constexpr std::size_t kCapacity = 4 * kRulesMax;

  /// Stores `rule` if it is valid and newer than the backend's current rule. If the two are the same rule, merges their
  /// `memory` fields. A full book evicts its oldest cleared rule or, if none is cleared, its oldest rule. Returns true
  /// if the book changed.
  bool merge(const VersionedRule& rule);

  /// Returns the backend's rule, even if it was cleared, or null if there is no entry.
  [[nodiscard]] const VersionedRule* find(std::string_view backend) const;
  /// Returns the rules, sorted by backend.
  [[nodiscard]] std::span<const VersionedRule> all() const { return rules_.view(); }
  /// Returns the number of rules that are not cleared.
  [[nodiscard]] std::size_t in_force() const;
  /// Returns a hash of the book's rules, which is 0 only for an empty book.
  [[nodiscard]] std::uint64_t digest() const { return digest_; }
  /// Counts the calls to merge() that changed the book, including those that changed only a `memory` field.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

 private:
  [[nodiscard]] std::size_t position(std::string_view backend) const;
  [[nodiscard]] bool make_room_for(const VersionedRule& rule);

  FixedVector<VersionedRule> rules_{kCapacity};
  std::uint64_t digest_ = 0;
  std::uint64_t changes_ = 0;
};

}  // namespace shoal::share
