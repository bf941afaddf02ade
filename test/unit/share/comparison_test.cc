#include "share/comparison.h"

#include <cmath>

#include "doctest/doctest.h"

namespace shoal::share {
namespace {

TEST_CASE("The likelihood ratio is that of the textbook") {
  CHECK(log_likelihood_ratio({5, 5}, {15, 0}) == doctest::Approx(5 * std::log(4.0) + 15 * std::log(4.0 / 3)));
  CHECK(log_likelihood_ratio({1e6, 1e4}, {3e8, 3e6}) == doctest::Approx(0).epsilon(1e-3));
  CHECK(log_likelihood_ratio({5, 5}, {}) == doctest::Approx(0));
}

TEST_CASE("A burst counts for its own seconds, and good requests close its window") {
  const Standard standard{{1, 0.01}, {1, 0.01}, 10, 10, 5, 3s};
  Comparison comparison;
  const auto is_worse_after = [&](double bad) {
    comparison.add(standard.seen, {100, bad}, {100, 0}, 1s);
    return comparison.is_worse(standard, {});
  };
  for (const double bad : {2, 2, 2, 2, 100, 100}) CHECK(!is_worse_after(bad));
  CHECK(is_worse_after(100));
  CHECK(!is_worse_after(0));
  CHECK(!comparison.is_open());
}

TEST_CASE("Peers that only happen to do well are no proof") {
  const Standard standard{{1, 0.1}, {}, 10, 10};
  Comparison comparison;
  comparison.add(standard.seen, {30, 10}, {90, 0}, 1s);
  CHECK(comparison.is_worse(standard, {1000, 0}));
  CHECK(!comparison.is_worse(standard, {1000, 200}));
}

}  // namespace
}  // namespace shoal::share
