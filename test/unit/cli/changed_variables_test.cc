#include "cli/renew/changed_variables.h"

#include <doctest/doctest.h>

namespace shoal::cli::changed_variables_test {
namespace {

using Texts = std::vector<std::string>;

TEST_CASE("Only the variables that a unit can have changed are compared") {
  const Texts running = {"SAME=1", "TOKEN=old", "WRAPPED=1", "WATCHDOG_USEC=1", "SYSTEMD_EXEC_PID=7", "LANG=C", "_=/x"};
  const Texts unit = {
      "SAME=1", "TOKEN=new", "EMPTY=", "TRIGGER_KEY=1", "MAINPID=7", "SYSTEMD_EXEC_PID=8", "MEMORY_PRESSURE_WATCH=/x"};
  CHECK(changed_variables(running, unit) == Texts{"TOKEN=new", "EMPTY=", "TRIGGER_KEY=1"});
  CHECK(missing_variables(running, unit) == Texts{"WRAPPED"});
}

TEST_CASE("A message loses the values of the variables that it names") {
  const Texts variables = {"N=1", "TOKEN=hunter2hunter2", "DIR=/etc", "SELF=SELF", "EMPTY=", "ODD"};
  const auto hidden = [&](const char* text) { return without_variable_values(text, variables); };
  CHECK(hidden("\"x${TOKEN}\": unknown 'xhunter2hunter2' in /etc") == "\"x${TOKEN}\": unknown 'x$TOKEN' in /etc");
  CHECK(hidden("env N: 1 is below 10") == "env N: $N is below 10");
  CHECK(hidden("$NAME on line 1") == "$NAME on line 1");
  CHECK(hidden("env SELF, $EMPTY, $ODD") == "env $SELF, $EMPTY, $ODD");
}

}  // namespace
}  // namespace shoal::cli::changed_variables_test
