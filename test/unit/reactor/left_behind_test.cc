#include "reactor/process/left_behind.h"

#include <doctest/doctest.h>

#include <csignal>
#include <optional>
#include <string>

#include "reactor/process/process.h"
#include "reactor/process/reaper.h"
#include "test_loop.h"

namespace shoal::reactor::left_behind_test {
namespace {

/// Runs `script` in a shell, and returns the processes that left_behind_by() finds when the shell exits. Kills all
/// leftover processes before it returns. `more` holds extra environment variables.
std::vector<LeftBehind> after(const std::string& script, bool any, std::vector<std::string> more = {}) {
  REQUIRE(become_subreaper().ok());
  TestLoop t;
  std::optional<pid_t> leader;
  bool ended = false;
  std::vector<LeftBehind> out;
  Reaper reaper(t.loop, [&](pid_t pid, const ExitStatus&) {
    if (pid != leader) return;
    out = left_behind_by(pid, any);
    ended = true;
  });
  more.emplace_back("PATH=/usr/bin:/bin");
  const Result<pid_t> started = spawn({.argv = {"sh", "-c", script}, .env = std::move(more)});
  REQUIRE(started.ok());
  leader = started.value();
  REQUIRE(t.run_until([&] { return ended; }));
  REQUIRE(end_all_children(kTestTimeout));
  return out;
}

TEST_CASE("left behind: who ends alone has left nobody behind") { CHECK(after("sleep 0; exit 0", true).empty()); }

TEST_CASE("left behind: a server in the group of a shell that has ended is found with its name") {
  const auto left = after("sleep 30 & until [ -e /proc/$! ]; do :; done; exit 0", false);
  REQUIRE(left.size() == 1);
  CHECK((left[0].name == "sleep" || left[0].name == "sh"));  // The child may not have called exec yet.
}

TEST_CASE(
    "left behind: one that has left the group is found by the listener that it was started with, or where any counts") {
  // The script waits until its child sleeps, because /proc shows no environment in the middle of an exec.
  const std::string stranger = "setsid sleep 30 & until grep -q '(sleep) S' /proc/$!/stat; do :; done; exit 0";
  // Set LISTEN_PID to the shell's pid, as spawn() does when it passes a listening socket.
  const std::string daemon = "LISTEN_PID=$$ " + stranger;
  CHECK(after(daemon, false).size() == 1);
  CHECK(after(stranger, false).empty());
  CHECK(after(stranger, true).size() == 1);
}

}  // namespace
}  // namespace shoal::reactor::left_behind_test
