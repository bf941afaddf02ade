#include "base/joined.h"

#include <doctest/doctest.h>

#include <cstdint>

#include "base/endpoint.h"

namespace shoal::joined_test {

TEST_CASE("Texts, integers and addresses are joined as people write them") {
  const Endpoint endpoint{IpAddress::v4(10, 0, 0, 7), 8080};
  CHECK(joined(FixedString<8>("web"), " at ", endpoint, " is 100%s").view() == "web at 10.0.0.7:8080 is 100%s");
  CHECK(joined(std::uint8_t{0}, " ", UINT64_MAX, " ", INT64_MIN).view() ==
        "0 18446744073709551615 -9223372036854775808");
}

TEST_CASE("What does not fit a joined text is cut off at its end") {
  CHECK(joined<FixedString<5>>("abc", "de").view() == "abcde");
  CHECK(joined<FixedString<5>>("abc", 1234, "x").view() == "abc12");
}

}  // namespace shoal::joined_test
