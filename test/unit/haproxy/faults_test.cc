#include "haproxy/faults.h"

#include <doctest/doctest.h>

namespace faults_test {

using namespace shoal::haproxy;

TEST_CASE("leastconn is warned of in the releases that it breaks, and in no other") {
  for (const char* version : {"3.2.0", "3.2.1", "3.2.6", "3.2.18-1", "3.3.0", "3.3.9-a1b2c3"}) {
    CAPTURE(version);
    CHECK(fault_of_balance(version, "leastconn").find("write `balance roundrobin`") != std::string_view::npos);
    CHECK(fault_of_balance(version, "roundrobin").empty());
    CHECK(fault_of_balance(version, "").empty());
  }
  for (const char* version : {"2.6.12-1+deb12u4", "3.0.11-1+deb13u4", "3.1.9", "3.2.2", "3.2.5", "3.2.19", "3.2.26-1",
                              "3.3.10", "3.4.0", "3.3-dev5", "3.3", "", "x"}) {
    CAPTURE(version);
    CHECK(fault_of_balance(version, "leastconn").empty());
  }
}

}  // namespace faults_test
