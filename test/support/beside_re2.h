// Compares shoal's regular expression matching (serf::tag_matches) with plain RE2.
#pragma once

#include <re2/re2.h>

#include <string_view>

#include "base/utf8.h"
#include "serf/tag_match.h"

namespace shoal {

/// Returns true if serf::tag_matches, including its fast path for literal patterns, gives the same result as RE2. Two
/// intended differences are tolerated: shoal rejects very large expressions to limit memory, and the result may differ
/// if `text` is not valid UTF-8.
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
