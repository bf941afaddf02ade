#include "gossip/stranger_pacer.h"

#include <doctest/doctest.h>

#include "support/gossip_trace.h"

namespace shoal::gossip::stranger_pacer_test {
namespace {

TEST_CASE("the next stranger waits until a second after the last exchange has ended or timed out") {
  const Instant start{};
  StrangerPacer pacer;
  REQUIRE(pacer.try_begin(start, test::peer(2), 10s));
  pacer.on_join(start, test::peer(9));
  CHECK_FALSE(pacer.try_begin(start + 10s, test::peer(3), 10s));
  CHECK(pacer.try_begin(start + 11s, test::peer(3), 10s));
  pacer.on_join(start + 12s, test::peer(3));
  CHECK_FALSE(pacer.try_begin(start + 12s, test::peer(4), 10s));
  CHECK(pacer.try_begin(start + 13s, test::peer(4), 10s));
}

}  // namespace

}  // namespace shoal::gossip::stranger_pacer_test
