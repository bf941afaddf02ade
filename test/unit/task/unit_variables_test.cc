#include "task/unit_variables.h"

#include <doctest/doctest.h>

#include "base/variables.h"

namespace shoal::task::unit_variables_test {

using Variables = std::vector<std::string>;

TEST_CASE("A reload takes the unit's variables, except those that systemd sets for each process") {
  const Variables of_task = {"SECRET=old", "NOTIFY_SOCKET=/run/a", "STATE_DIRECTORY=/a"};
  const Variables of_unit = {"SECRET=a=b", "SECRET=later", "EMPTY=", "BROKEN", "MAINPID=7", "STATE_DIRECTORY=/b"};
  const UnitVariables::Merged merged = UnitVariables().merge(of_task, of_unit, true);
  CHECK(merged.variables == Variables{"SECRET=a=b", "EMPTY=", "NOTIFY_SOCKET=/run/a", "STATE_DIRECTORY=/a"});
  CHECK(merged.kept.empty());
  CHECK(variable_in(merged.variables, "SECRET") == "a=b");
  CHECK(variable_in(merged.variables, "SECRE").empty());
}

TEST_CASE("A variable that the unit lacks stays only if the unit has never set it") {
  UnitVariables variables;
  const Variables first = variables.merge(Variables{"OF_SCRIPT=1"}, Variables{"OF_UNIT=1"}, false).variables;
  CHECK(first == Variables{"OF_UNIT=1", "OF_SCRIPT=1"});
  // The second reload fails, so the third begins with the same variables.
  for (int reload = 2; reload <= 3; ++reload) {
    const UnitVariables::Merged merged = variables.merge(first, {}, false);
    CHECK(merged.variables == Variables{"OF_SCRIPT=1"});
    CHECK(merged.kept == Variables{"OF_SCRIPT"});
  }
  CHECK(variables.merge(first, {}, true).variables.empty());
}

}  // namespace shoal::task::unit_variables_test
