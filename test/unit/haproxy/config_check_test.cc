#include "haproxy/config/config_check.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace shoal::haproxy::config_check_test {
namespace {

using Words = std::vector<std::string>;

TEST_CASE("The command line of a check has the files in their order") {
  ConfigCheck check{.program = "haproxy", .files = {"b", "a"}};
  CHECK(check.argv() == Words{"haproxy", "-c", "-f", "b", "-f", "a"});
  check.directory = "/etc";
  check.ignores_unresolved_names = true;
  CHECK(check.argv() == Words{"haproxy", "-c", "-dr", "-C", "/etc", "-f", "b", "-f", "a"});
}

TEST_CASE("A check gets the variables that its files name, except those that choose which code runs") {
  const std::vector<ConfigFile> files = {{"a", "bind \":$PORT\" \"$LD_PRELOAD\" \"$PATH\" \"$PATH_PREFIX\"\n"}};
  const Words all = {"PORT=80", "SECRET=x", "LD_PRELOAD=x", "PATH=x", "PATH_PREFIX=/a"};
  CHECK(variables_for_check(files, all) == Words{"PORT=80", "PATH_PREFIX=/a"});
}

TEST_CASE("The faulty line is the one that the first alert names") {
  CHECK(line_named_in("[WARNING] [f:1]\n[ALERT] [f:2]\n[ALERT] [f:3]\n", "f", "one\ntwo\nthree\n") == "two");
  CHECK(line_named_in("[WARNING] [f:1]\n", "f", "one\n").empty());
  CHECK(line_named_in("[ALERT] f: no number\n", "f", "one\n").empty());
}

TEST_CASE("A message is not new if only its numbers have changed") {
  const Words after = warnings_and_alerts("[NOTICE] 3.0\n[WARNING] f:12 old\n[ALERT] f:13 new\n[ALERT] f:14 new\n");
  CHECK(after.size() == 3);
  CHECK(new_messages(Words{"[WARNING] f:9 old"}, after) == Words{"[ALERT] f:13 new"});
}

}  // namespace
}  // namespace shoal::haproxy::config_check_test
