#include "haproxy/config/reduced_options.h"

#include <doctest/doctest.h>

#include <vector>

namespace shoal::haproxy::reduced_options_test {
namespace {

TEST_CASE("Default options give way to default-server, in the backends that have such a line") {
  const std::vector<ConfigFile> files = {{"a", "backend slow\n  default-server inter 9s\nbackend plain\n"}};
  CHECK(reduced_options(Configuration::read(files, {}), ServerWords("check inter 2s")) ==
        OptionsByBackend{{"slow", "check"}});
}

}  // namespace
}  // namespace shoal::haproxy::reduced_options_test
