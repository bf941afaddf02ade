// Evaluates the condition of an `.if` or `.elif` line in haproxy.cfg.
#pragma once

#include <string_view>

#include "haproxy/config/config_words.h"

namespace shoal::haproxy {

struct ConditionResult {
  bool holds = false;
  // If this is false, `holds` is a guess, for example because HAProxy's build options are unknown.
  bool is_certain = true;
};

[[nodiscard]] constexpr ConditionResult negated(ConditionResult result) { return {!result.holds, result.is_certain}; }

/// Returns `a && b`. The result is certain if both operands are certain, or if either is certainly false.
[[nodiscard]] constexpr ConditionResult conjunction(ConditionResult a, ConditionResult b) {
  return {a.holds && b.holds,
          (a.is_certain && b.is_certain) || (a.is_certain && !a.holds) || (b.is_certain && !b.holds)};
}

[[nodiscard]] constexpr ConditionResult disjunction(ConditionResult a, ConditionResult b) {
  return negated(conjunction(negated(a), negated(b)));
}

/// `text` holds the words after `.if` or `.elif`, joined by spaces. `version` is HAProxy's version, or empty if
/// unknown.
[[nodiscard]] ConditionResult evaluate_condition(std::string_view text, std::string_view version,
                                                 ConfigVariables& variables);

}  // namespace shoal::haproxy
