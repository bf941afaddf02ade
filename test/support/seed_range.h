// Selects the random seeds that a simulation test runs.
#pragma once

#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "base/check.h"

namespace shoal::test {

struct SeedRange {
  std::uint64_t first = 1;
  std::uint64_t last = 0;  // The range includes `last`.
};

/// Returns the range in the environment variable SHOAL_SIM_SEEDS ("A..B"), or 1 to `count` if the variable is not set.
inline SeedRange seed_range(std::uint64_t count) {
  const char* const variable = std::getenv("SHOAL_SIM_SEEDS");
  if (variable == nullptr) return {1, count};
  const std::string_view text = variable;
  const std::size_t dots = text.find("..");
  SHOAL_ASSERT(dots != std::string_view::npos);
  SeedRange range;
  std::from_chars(text.data(), text.data() + dots, range.first);
  std::from_chars(text.data() + dots + 2, text.data() + text.size(), range.last);
  SHOAL_ASSERT(range.first <= range.last);
  return range;
}

}  // namespace shoal::test
