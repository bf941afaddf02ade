#include "sidecar/gossip/waiting_queries.h"

#include <doctest/doctest.h>

#include <deque>
#include <utility>

#include "base/rng.h"

namespace waiting_queries_test {

using namespace shoal;
using namespace shoal::sidecar;

TEST_CASE("Waiting queries agree with a plain list: by task, and the oldest first") {
  Rng rng(11);
  WaitingQueries waiting(40, 8);
  std::deque<WaitingQuery> oracle;
  Instant now{};
  const auto is_over = [&now](const WaitingQuery& query) {
    return query.ref % 3 == static_cast<std::uint64_t>(to_ms(now - Instant{})) % 3;
  };
  for (std::uint64_t ref = 1; ref <= 20'000; ++ref) {
    now += rng.below(Duration(5ms));
    const auto fact = static_cast<std::uint32_t>(rng.below(std::uint64_t{8}));
    REQUIRE(waiting.size() == oracle.size());
    REQUIRE(waiting.full() == (oracle.size() == 40));
    REQUIRE(waiting.next_deadline() == (oracle.empty() ? kNever : oracle.front().answer_by));
    if (!waiting.full()) {
      const WaitingQuery query{ref, fact, Question{}, now + 100ms};
      waiting.push(query);
      oracle.push_back(query);
    }
    if (rng.one_in(3)) {
      const auto other = static_cast<std::uint32_t>(rng.below(std::uint64_t{8}));
      std::size_t taken = 0;
      std::uint64_t before = 0;
      waiting.take(other, is_over, [&](const WaitingQuery& query) {
        REQUIRE(query.fact == other);
        REQUIRE(is_over(query));
        REQUIRE(std::exchange(before, query.ref) < query.ref);
        ++taken;
      });
      REQUIRE(std::erase_if(oracle, [&](const auto& q) { return q.fact == other && is_over(q); }) == taken);
    }
    for (WaitingQuery query; rng.one_in(2) && waiting.take_overdue(now, query); oracle.pop_front()) {
      REQUIRE(query.ref == oracle.front().ref);
      REQUIRE(query.answer_by <= now);
    }
  }
}

}  // namespace waiting_queries_test
