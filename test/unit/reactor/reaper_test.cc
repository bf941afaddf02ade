#include "reactor/process/reaper.h"

#include <doctest/doctest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "allocations.h"
#include "reactor/process/process.h"
#include "test_loop.h"

namespace shoal::reactor::reaper_test {
namespace {

pid_t child_that_exits_with(int code) {
  SpawnOptions command;
  command.argv = {"/bin/sh", "-c", "exit " + std::to_string(code)};
  const Result<pid_t> pid = spawn(command);
  REQUIRE(pid.ok());
  return pid.value();
}

TEST_CASE("An exit goes to the child's watch, or to the Reaper's handler if it has none") {
  TestLoop t;
  std::map<pid_t, int> unwatched;
  const Reaper reaper(t.loop, [&](pid_t pid, const ExitStatus& status) { unwatched[pid] = status.code; });
  std::vector<int> codes(3);
  ChildWatch first(t.loop, [&](const ExitStatus& status) { codes[0] = status.code; });
  ChildWatch cancelled(t.loop, [&](const ExitStatus& status) { codes[1] = status.code; });
  ChildWatch last(t.loop, [&](const ExitStatus& status) { codes[2] = status.code; });
  const std::vector<pid_t> pids = {child_that_exits_with(1), child_that_exits_with(2), child_that_exits_with(3)};
  const std::size_t before = allocations();
  first.watch(pids[0]);
  cancelled.watch(pids[1]);
  last.watch(pids[2]);
  cancelled.cancel();
  CHECK(allocations() == before);
  REQUIRE(t.run_until([&] { return first.pid() == 0 && last.pid() == 0 && unwatched.contains(pids[1]); }));
  CHECK(codes == std::vector{1, 0, 3});
  CHECK(unwatched[pids[1]] == 2);
  CHECK(!unwatched.contains(pids[0]));
}

TEST_CASE("The callback of a watch may watch the next child, or destroy the watch") {
  TestLoop t;
  const Reaper reaper(t.loop);
  std::vector<int> codes;
  std::unique_ptr<ChildWatch> child;
  child = std::make_unique<ChildWatch>(t.loop, [&](const ExitStatus& status) {
    codes.empty() ? child->watch(child_that_exits_with(2)) : child.reset();
    codes.push_back(status.code);
  });
  child->watch(child_that_exits_with(1));
  REQUIRE(t.run_until([&] { return child == nullptr; }));
  CHECK(codes == std::vector{1, 2});
}

}  // namespace
}  // namespace shoal::reactor::reaper_test
