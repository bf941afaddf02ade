#include "app/haproxy/short_command.h"

#include <doctest/doctest.h>
#include <sys/resource.h>

#include <optional>

namespace short_command_test {

using namespace shoal;
using app::ShortCommand;

/// Of a command that cannot be started.
ShortCommand::Answer answer_of(const char* program, bool has_descriptors) {
  reactor::Loop loop;
  ShortCommand command(loop);
  std::optional<ShortCommand::Answer> answer;
  rlimit usual{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &usual) == 0);
  const rlimit limit{has_descriptors ? usual.rlim_cur : 0, usual.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &limit) == 0);
  command.start({program}, 5s, [&](const ShortCommand::Answer& given) {
    answer = given;
    loop.stop();
  });
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &usual) == 0);
  loop.run();
  REQUIRE(answer.has_value());
  return *answer;
}

TEST_CASE("A command that cannot start for lack of descriptors has failed, but is not missing") {
  CHECK(answer_of("/no/such/program", true).is_missing());
  const ShortCommand::Answer answer = answer_of("/bin/true", false);
  CHECK(answer.status != 0);
  CHECK(!answer.is_missing());
}

}  // namespace short_command_test
