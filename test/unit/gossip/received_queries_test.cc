#include "gossip/received_queries.h"

#include <doctest/doctest.h>

namespace shoal::gossip::received_queries_test {
namespace {

TEST_CASE("a query is found by its number until the ring overwrites it") {
  ReceivedQueries queries;
  const auto id_of = [&queries](std::uint64_t number) {
    const serf::QueryRef* const found = queries.find(number);
    return found == nullptr ? 0 : found->id;
  };
  CHECK(queries.find(0) == nullptr);
  serf::QueryRef query;
  for (query.id = 1; query.id <= ReceivedQueries::kCapacity; ++query.id) queries.add(query);
  CHECK(id_of(1) == 1);
  const std::uint64_t last = queries.add(query);
  CHECK(queries.find(1) == nullptr);
  CHECK(id_of(2) == 2);
  CHECK(id_of(last) == query.id);
}

}  // namespace

}  // namespace shoal::gossip::received_queries_test
