// Runs proxy::Loader while the user edits lines, services appear, steps fail, files are deleted, and shoal or HAProxy
// stall or die between any two steps. The faults then end, and three laws are checked:
//
//   1. The proxy reaches the wanted or the last good configuration, and reloads then stop.
//   2. Running services keep their last good lines, and a backend whose own lines have never loaded stays closed.
//   3. Trouble with one service stops no other service from starting or changing.
#pragma once

#include <cstdint>
#include <string>

namespace shoal::test::loader {

/// Each planted fault withholds a fact from the Loader.
enum class Plant : std::uint8_t {
  kNone,
  kDeadSocketUnnoticed,
  kEveryBackendHasServed,
  kNoBackendIsBlamed,
  kMarkUnreported,
};

/// Returns the first broken law, or an empty string.
[[nodiscard]] std::string run(std::uint64_t seed, Plant plant, bool traces = false);

}  // namespace shoal::test::loader
