#include "status/sidecar/backend_labels.h"

#include <doctest/doctest.h>

#include <string>

namespace shoal::status::backend_labels_test {
namespace {

struct Crowded {
  /// Begins with 64 backends that have their own label, and two that share one.
  Crowded() {
    for (int number = 100; number < 164; ++number) totals["b" + std::to_string(number)] = {1};
    totals["x"] = {10};
    totals["y"] = {20};
  }
  std::uint64_t other() {
    labels.update(totals, [](std::string_view) { return true; });
    return labels.counts_of("other")[BackendLabels::kAttempts];
  }

  BackendLabels::Totals totals;
  BackendLabels labels;
};

TEST_CASE_FIXTURE(Crowded, "The counter of other keeps the counts of a backend that leaves, and takes them only once") {
  CHECK(other() == 30);
  totals.erase("y");
  CHECK(other() == 30);
  totals["y"] = {25};
  CHECK(other() == 35);
  totals["y"] = {2};
  CHECK(other() == 37);
}

TEST_CASE_FIXTURE(Crowded, "A label goes to another backend only when its owner is gone") {
  CHECK(other() == 30);
  totals["a"] = {5};
  CHECK(other() == 35);
  CHECK(labels.label_of("a") == "other");
  totals.erase("b100");
  totals["a"] = {7};
  CHECK(other() == 35);
  REQUIRE(labels.label_of("a") == "a");
  CHECK(labels.counts_of("a")[BackendLabels::kAttempts] == 7);
  totals["b100"] = {4};
  CHECK(other() == 38);
  CHECK(labels.label_of("b100") == "other");
}

TEST_CASE_FIXTURE(Crowded, "The proxy's own backend uses up no label, and a backend named other shares that one") {
  totals["shoal_closed"] = {3};
  totals["other"] = {100};
  totals.erase("b100");
  CHECK(other() == 120);
  CHECK(other() == 120);
  CHECK(labels.label_of("shoal_closed") == "shoal_closed");
  CHECK(labels.label_of("x") == "x");
}

}  // namespace
}  // namespace shoal::status::backend_labels_test
