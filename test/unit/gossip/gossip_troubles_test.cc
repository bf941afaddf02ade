#include "gossip/gossip_troubles.h"

#include <doctest/doctest.h>

namespace shoal::gossip::gossip_troubles_test {
namespace {

std::vector<admin::Finding> findings_after(const GossipTroubles& troubles, Duration age) {
  std::vector<admin::Finding> out;
  troubles.tell(Instant{} + age, out);
  return out;
}

TEST_CASE("a trouble replaces its earlier report, shows its age, and expires") {
  GossipTroubles troubles;
  troubles.note({}, "a", {"", "first", "", ""});
  troubles.note({}, "a", {"", "second", "", ""});
  REQUIRE(findings_after(troubles, 9s).size() == 1);
  CHECK(findings_after(troubles, 9s).at(0).seen == "second");
  CHECK(findings_after(troubles, 10s).at(0).seen == "second (last seen 10 s ago)");
  CHECK(findings_after(troubles, GossipTroubles::kRecent).empty());
}

TEST_CASE("the number of troubles is limited") {
  GossipTroubles troubles;
  for (int i = 0; i < 100; ++i) troubles.note({}, std::to_string(i), {});
  CHECK(findings_after(troubles, 0s).size() == GossipTroubles::kMost);
}

}  // namespace

}  // namespace shoal::gossip::gossip_troubles_test
