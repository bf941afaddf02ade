#include "base/hash_chains.h"

#include <doctest/doctest.h>

#include <array>
#include <set>

#include "base/rng.h"

namespace shoal::hash_chains_test {

TEST_CASE("Hash chains find just the rows that have a hash, through any changes") {
  std::array<std::uint64_t, 12> hashes{};
  HashChains chains(hashes.size());
  Rng rng(1);
  for (int step = 0; step < 2000; ++step) {
    const auto changed = static_cast<std::uint32_t>(rng.below(hashes.size()));
    chains.set(changed, hashes[changed] = rng.below(std::uint64_t{10}));
    const std::uint64_t hash = rng.below(std::uint64_t{10});
    std::multiset<std::uint32_t> expected, found;
    for (std::uint32_t row = 0; row < hashes.size(); ++row) {
      if (hash != 0 && hashes[row] == hash) expected.insert(row);
    }
    chains.each(hash, [&found](std::uint32_t row) { found.insert(row); });
    REQUIRE(found == expected);
  }
}

}  // namespace shoal::hash_chains_test
