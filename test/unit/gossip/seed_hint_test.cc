#include "gossip/seed_hint.h"

#include <doctest/doctest.h>

#include <string_view>

namespace seed_hint_test {

using namespace shoal::gossip;

TEST_CASE("a seed's hint asks about what can be the cause, and about nothing else") {
  struct {
    std::string_view reason;
    bool key, label;
  } const rows[] = {
      {seed_reason::kRefused, false, false},
      {seed_reason::kTimedOut, false, false},
      {seed_reason::kNoWay, false, false},
      {seed_reason::kHungUp, false, true},
      {"the peer has a different gossip label", false, true},
      {"the peer encrypts its gossip; this node has no key", true, false},
      {"the peer does not encrypt its gossip; this node does", true, false},
      {"no installed gossip key decrypts the peer's messages", true, false},
      {"malformed response", true, true},
  };
  for (const auto& row : rows) {
    CAPTURE(row.reason);
    const std::string_view hint = hint_at_seed(seed_fault_of(row.reason));
    CHECK((hint.find("gossip.key") != std::string_view::npos) == row.key);
    CHECK((hint.find("gossip.label") != std::string_view::npos) == row.label);
    for (const bool has_token : {false, true}) {
      const SeedFault fault = seed_fault_of(row.reason);
      CHECK(hint_names_gossip_key(fault, has_token) ==
            (hint_at_seed(fault, has_token).find("gossip.key") != std::string_view::npos));
    }
  }
}

}  // namespace seed_hint_test
