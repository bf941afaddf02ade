// The condition of an `.if` or `.elif` line of haproxy.cfg.
#pragma once

#include <string_view>

#include "haproxy/config/config_words.h"

namespace shoal::haproxy {

struct ConditionResult {
  bool holds = false;
  bool is_certain = true;  // False: `holds` is what a distribution's build of HAProxy on Linux would say.
};

[[nodiscard]] constexpr ConditionResult negated(ConditionResult result) { return {!result.holds, result.is_certain}; }

/// One side that is certainly false decides.
[[nodiscard]] constexpr ConditionResult conjunction(ConditionResult a, ConditionResult b) {
  return {a.holds && b.holds,
          (a.is_certain && b.is_certain) || (a.is_certain && !a.holds) || (b.is_certain && !b.holds)};
}

[[nodiscard]] constexpr ConditionResult disjunction(ConditionResult a, ConditionResult b) {
  return negated(conjunction(negated(a), negated(b)));
}

/// `text`: the words behind the directive, joined by spaces. `version`: HAProxy's, or empty.
[[nodiscard]] ConditionResult evaluate_condition(std::string_view text, std::string_view version,
                                                 ConfigVariables& variables);

}  // namespace shoal::haproxy
