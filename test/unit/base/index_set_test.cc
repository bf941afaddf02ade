#include "base/index_set.h"

#include <doctest/doctest.h>

#include <set>

#include "base/rng.h"

namespace shoal::index_set_test {
namespace {

TEST_CASE("an index set agrees with a set through many inserts, erases and clears") {
  Rng rng(5);
  IndexSet set(50);
  std::set<std::uint32_t> oracle;
  for (int step = 0; step < 5'000; ++step) {
    const auto index = static_cast<std::uint32_t>(rng.below(std::uint64_t{50}));
    set.insert(index);
    oracle.insert(index);
    if (rng.one_in(20)) {
      const auto is_over = [index](std::uint32_t i) { return i % 7 == index % 7; };
      set.erase_if(is_over);
      std::erase_if(oracle, is_over);
    }
    if (rng.one_in(200)) set.clear(), oracle.clear();
    if (rng.one_in(10)) set.erase(index), oracle.erase(index);
    if (rng.one_in(10) && !set.empty()) REQUIRE(oracle.erase(set.pop()) == 1);
    std::set<std::uint32_t> seen;
    for (std::size_t i = 0; i < set.size(); ++i) seen.insert(set[i]);
    REQUIRE(seen == oracle);
    REQUIRE(set.size() == oracle.size());
    REQUIRE(set.empty() == oracle.empty());
  }
}

}  // namespace
}  // namespace shoal::index_set_test
