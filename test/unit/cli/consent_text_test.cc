#include <doctest/doctest.h>

#include <vector>

#include "answers.h"
#include "cli/steer/consent_text.h"

namespace shoal::cli::consent_text_test {

TEST_CASE("drain asks only before it empties a backend, or reaches several by a tag") {
  const std::vector servers = {serving("a", "web"), serving("b", "web"), serving("c", "api"), serving("d", "api")};
  SteerOptions options;
  options.wish = "drain";
  CHECK(consent_question(options, servers, {"a", "c"}).empty());
  CHECK(consent_question(options, servers, {"a", "b"}) ==
        "shoal: this leaves the backend web without a server; its requests will fail\n"
        "Take 2 tasks out of rotation? [y/N] ");
  options.tags = {"version=v1"};
  options.stop = true;
  CHECK(consent_question(options, servers, {"a", "c"}) ==
        "shoal: the tasks with version=v1 belong to several backends: api (1 task), web (1 task); "
        "--backend selects one\nStop 2 tasks? [y/N] ");
  CHECK(several_backends_warning(options, {serving("a", "web"), serving("a", "api")}, {"a"}).empty());
}

}  // namespace shoal::cli::consent_text_test
