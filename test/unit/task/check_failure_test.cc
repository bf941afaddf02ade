#include "task/check_failure.h"

#include <doctest/doctest.h>

namespace shoal::task::check_failure_test {
namespace {

TEST_CASE("The output of a failed check follows as one line of valid UTF-8") {
  CHECK(check_failure("failed", "\n no\r\n\tdatabase \n") == "failed: no database");
  CHECK(check_failure("failed", "\xa4 caf\xc3\xa9\xc2\x9b!") == "failed: ? caf\xc3\xa9 !");
  CHECK(check_failure("failed", " \n") == "failed");
}

}  // namespace
}  // namespace shoal::task::check_failure_test
