#include "share/rule.h"

#include <doctest/doctest.h>

namespace shoal::share::rule_test {
namespace {

TEST_CASE("the others get what the shares leave") {
  Rule rule;
  REQUIRE(parse_rule("version=v2 5% version=v3 0.25", rule) == "");
  CHECK(rule.wanted(0) == 500);
  CHECK(rule.wanted(1) == 25);
  CHECK(rule.wanted(kOthers) == 9475);
  CHECK(to_text(rule) == "version=v2 5% version=v3 0.25%");
}

}  // namespace
}  // namespace shoal::share::rule_test
