#include "config/task_backends.h"

#include <doctest/doctest.h>

#include "config/services.h"

namespace shoal::config::task_backends_test {

TEST_CASE("A task joins its services' backends in order, and a service's routes lead only to its first") {
  Task task;
  task.backup = true;
  const Words services = {"name=a,backup=mobile,backend=web,mobile,route=a.com/x,b.com,strip_prefix=true", "name=b"};
  REQUIRE(read_services(services, task.services).empty());
  const std::vector<TaskBackend> all = backends_of(task);
  REQUIRE(all.size() == 3);
  CHECK((all[0].service == 0 && all[0].pool == "web" && !all[0].is_backup));
  CHECK((all[1].service == 0 && all[1].pool == "mobile" && all[1].is_backup));
  CHECK((all[2].service == 1 && all[2].pool.empty() && all[2].is_backup));
  CHECK(all[0].routes == route::Declaration{"a.com/x b.com", route::Options(true, "")});
  CHECK(all[1].routes == route::Declaration{});
}

}  // namespace shoal::config::task_backends_test
