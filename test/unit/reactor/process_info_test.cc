#include "reactor/process/process_info.h"

#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <fstream>
#include <string>

#include "reactor/process/process.h"
#include "reactor/process/reaper.h"
#include "test_loop.h"

namespace shoal::reactor::process_info_test {
namespace {

TEST_CASE("a child is found by its parent, its program and its environment") {
  TestLoop t;
  int ended = 0;
  Reaper reaper(t.loop, [&](pid_t, const ExitStatus&) { ++ended; });
  const SpawnOptions sleeper = {.argv = {"sleep", "60"}, .env = {"PATH=/usr/bin:/bin", "MARK=a b"}};
  const Result<pid_t> one = spawn(sleeper);
  const Result<pid_t> two = spawn(sleeper);
  const Result<pid_t> other = spawn({.argv = {"tail", "-f", "/dev/null"}, .env = {"PATH=/usr/bin:/bin", "MARK=a bc"}});
  REQUIRE(one.ok());
  REQUIRE(two.ok());
  REQUIRE(other.ok());
  CHECK(parent_of(one.value()) == ::getpid());
  const std::vector<pid_t> children = children_of(::getpid());
  for (const pid_t pid : {one.value(), two.value(), other.value()}) {
    CHECK(std::count(children.begin(), children.end(), pid) == 1);
  }
  CHECK(same_program(one.value(), two.value()));
  CHECK_FALSE(same_program(one.value(), other.value()));
  CHECK_FALSE(same_program(one.value(), ::getpid()));
  // `spawn` may return before the exec is complete.
  for (int i = 0; i < 300 && text_of(one.value(), "environ").empty(); ++i) t.run_for(10ms);
  CHECK(was_given_variable(one.value(), "MARK=a b"));
  CHECK_FALSE(was_given_variable(one.value(), "MARK=a"));
  CHECK_FALSE(was_given_variable(other.value(), "MARK=a b"));
  CHECK(signal_process(one.value(), SIGKILL).ok());
  siginfo_t exited{};
  REQUIRE(::waitid(P_PID, static_cast<id_t>(one.value()), &exited, WEXITED | WNOWAIT) == 0);
  CHECK(same_program(one.value(), two.value()));
  CHECK_FALSE(same_program(one.value(), other.value()));
  for (const pid_t pid : {two.value(), other.value()}) CHECK(signal_process(pid, SIGKILL).ok());
  REQUIRE(t.run_until([&] { return ended == 3; }));
  CHECK(parent_of(one.value()) == 0);
  CHECK_FALSE(same_program(one.value(), two.value()));
  CHECK_FALSE(was_given_variable(one.value(), "MARK=a b"));
}

TEST_CASE("a process misses a signal unless it has a handler and does not block it") {
  sigset_t only;
  sigset_t mask_before;
  sigemptyset(&only);
  sigaddset(&only, SIGUSR2);
  ::sigprocmask(SIG_UNBLOCK, &only, &mask_before);
  const auto handler_before = std::signal(SIGUSR2, SIG_IGN);
  CHECK(would_miss_signal(::getpid(), SIGUSR2));
  std::signal(SIGUSR2, [](int) {});
  CHECK_FALSE(would_miss_signal(::getpid(), SIGUSR2));
  ::sigprocmask(SIG_BLOCK, &only, nullptr);
  CHECK(would_miss_signal(::getpid(), SIGUSR2));
  CHECK_FALSE(would_miss_signal(0, SIGUSR2));  // No such process.
  std::signal(SIGUSR2, handler_before);
  ::sigprocmask(SIG_SETMASK, &mask_before, nullptr);
}

TEST_CASE("a worker's family are those in its group, those below it, and its orphans that came to us") {
  TestLoop t;
  REQUIRE(become_subreaper().ok());
  Reaper reaper(t.loop, [](pid_t, const ExitStatus&) {});
  // One sleeps in a session of its own below the shell, one is an orphan there.
  const std::string script = "setsid sleep 61 & (setsid sleep 62 &) ; sleep 63 & wait";
  const auto start = [&](const char* mark) {
    return spawn({.argv = {"sh", "-c", script}, .env = {"PATH=/usr/bin:/bin", mark}});
  };
  const auto sleepers = [](const std::vector<pid_t>& family) {
    std::string seconds;
    for (const pid_t pid : family) {
      std::ifstream file("/proc/" + std::to_string(pid) + "/cmdline");
      std::string name;
      std::string number;
      std::getline(file, name, '\0');
      std::getline(file, number, '\0');
      if (name == "sleep") seconds += number + " ";
    }
    return seconds;
  };
  Timer look_again(t.loop, [&] { look_again.at(t.loop.now() + 5ms); });  // No event says that a process has started.
  look_again.at(t.loop.now());
  auto one = start("MARK=one");
  REQUIRE(one.ok());
  REQUIRE(t.run_until([&] { return sleepers(family_of(*one, "")).size() == 9; }));
  CHECK(user_of(*one) == ::geteuid());
  auto two = start("MARK=two");
  REQUIRE(two.ok());
  REQUIRE(t.run_until([&] { return sleepers(family_of(*two, "MARK=two")).size() == 9; }));
  const std::vector<pid_t> first = family_of(*one, "MARK=one");
  const std::vector<pid_t> second = family_of(*two, "MARK=two");
  CHECK(first.size() == 4);
  CHECK(second.size() == 4);
  for (const pid_t pid : first) {
    CHECK(std::count(second.begin(), second.end(), pid) == 0);
    CHECK(is_in_family(pid, *one, "MARK=one"));
    CHECK_FALSE(is_in_family(pid, *two, "MARK=two"));
  }
  CHECK_FALSE(is_in_family(::getpid(), *one, ""));
  CHECK_FALSE(is_in_family(::getppid(), *one, ""));
  CHECK(end_all_children(5s));
  CHECK(family_of(*one, "MARK=one").empty());
  CHECK_FALSE(user_of(*one));
}

TEST_CASE("this program can be executed again, under a name of our choice") {
  TestLoop t;
  ExitStatus status;
  bool ended = false;
  Reaper reaper(t.loop, [&](pid_t, const ExitStatus& how) {
    status = how;
    ended = true;
  });
  SpawnOptions again = {.argv = {"another-name", "--count"}, .program = own_program(), .env = {}};
  const Result<pid_t> pid = spawn(again);
  REQUIRE(pid.ok());
  REQUIRE(t.run_until([&] { return ended; }));
  CHECK(status.code == 0);  // What the test runner gives for --count.
}

}  // namespace
}  // namespace shoal::reactor::process_info_test
