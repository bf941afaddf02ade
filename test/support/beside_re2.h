// An expression and a text, asked of serf/tag_match and of RE2 itself.
#pragma once

#include <re2/re2.h>

#include <string_view>

#include "base/utf8.h"
#include "serf/tag_match.h"

namespace shoal {

/// Whether both say the same, by the path for literal filters too. Only ours has a memory limit, and only ours reads
/// a text that is not UTF-8 as Go does.
inline bool agrees_with_re2(std::string_view expression, std::string_view text) {
  const bool matches = serf::tag_matches(expression, text);
  RE2::Options options;
  options.set_log_errors(false);
  const RE2 re2(re2::StringPiece(expression.data(), expression.size()), options);
  if (!re2.ok()) return !matches;
  if (!matches && re2.ProgramSize() > 5'000) return true;
  return !is_utf8(text) || matches == RE2::PartialMatch(re2::StringPiece(text.data(), text.size()), re2);
}

}  // namespace shoal
