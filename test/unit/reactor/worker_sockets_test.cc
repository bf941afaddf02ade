#include "reactor/process/worker_sockets.h"

#include <doctest/doctest.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstdio>
#include <string>

#include "reactor/fd.h"
#include "reactor/net/listener.h"
#include "reactor/process/process.h"
#include "reactor/process/reaper.h"
#include "test_loop.h"

namespace shoal::reactor::worker_sockets_test {
namespace {

const std::vector<pid_t> kSelf = {::getpid()};

bool has(const std::vector<ListeningSocket>& all, const Endpoint& at) {
  return std::count_if(all.begin(), all.end(), [&](const ListeningSocket& s) {
           return s.at == at && s.path.empty() && s.pid == ::getpid();
         }) == 1;
}

TEST_CASE("a process's listening sockets are found, in both families, except the one that is known") {
  auto one = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 16);
  auto two = listen_service({*IpAddress::parse("::1"), 0}, 16);
  auto bound_only = reserve_port({IpAddress::v4(127, 0, 0, 1), 0});
  REQUIRE(one.ok());
  REQUIRE(two.ok());
  REQUIRE(bound_only.ok());
  const auto all = WorkerSockets(kSelf).listeners(0);
  CHECK(has(all, one->bound));
  CHECK(has(all, two->bound));
  CHECK_FALSE(has(all, bound_only->bound));
  const auto others = WorkerSockets(kSelf).listeners(inode_of(one->fd.get()));
  CHECK_FALSE(has(others, one->bound));
  CHECK(has(others, two->bound));
  const Endpoint gone = one->bound;
  one->fd.reset();
  CHECK_FALSE(has(WorkerSockets(kSelf).listeners(0), gone));
}

TEST_CASE("a unix socket is told of where nothing listens on TCP") {
  const OwnedFd fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const int size = std::snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "shoal-test-%d", ::getpid());
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + static_cast<std::size_t>(size));
  REQUIRE(::bind(fd.get(), reinterpret_cast<const sockaddr*>(&address), length) == 0);
  CHECK(WorkerSockets(kSelf).listeners(0).empty());
  REQUIRE(::listen(fd.get(), 1) == 0);
  const auto found = WorkerSockets(kSelf).listeners(0);
  REQUIRE(found.size() == 1);
  CHECK(found[0].path == "@" + std::string(address.sun_path + 1));
  CHECK(found[0].pid == ::getpid());
}

TEST_CASE("whether somebody has a socket is told, or that nobody can know") {
  auto one = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 16);
  REQUIRE(one.ok());
  const std::uint64_t inode = inode_of(one->fd.get());
  CHECK(WorkerSockets(kSelf).holds(inode) == Holds::kYes);
  CHECK(WorkerSockets(kSelf).holds(::getpid(), inode) == Holds::kYes);
  CHECK(WorkerSockets(kSelf).are_all_seen());
  CHECK_FALSE(WorkerSockets(kSelf).holds_alone(::getpid(), inode));
  one->fd.reset();
  auto other = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 16);
  CHECK(WorkerSockets(kSelf).holds(inode) == Holds::kNo);
  CHECK(WorkerSockets(kSelf).holds(::getpid(), inode) == Holds::kNo);
  CHECK(WorkerSockets({999'999'999}).holds(inode) == Holds::kUnknown);
  CHECK(inode_of(-1) == 0);
}

TEST_CASE("who waits for connections with epoll is seen") {
  auto one = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 16);
  REQUIRE(one.ok());
  const std::uint64_t inode = inode_of(one->fd.get());
  const OwnedFd epoll(::epoll_create1(EPOLL_CLOEXEC));
  CHECK_FALSE(WorkerSockets(kSelf).is_polled(inode));
  epoll_event event{.events = EPOLLIN, .data = {.fd = one->fd.get()}};
  REQUIRE(::epoll_ctl(epoll.get(), EPOLL_CTL_ADD, one->fd.get(), &event) == 0);
  CHECK(WorkerSockets(kSelf).is_polled(inode));
  CHECK_FALSE(WorkerSockets(kSelf).is_polled(inode / 16));
  CHECK_FALSE(WorkerSockets(kSelf).is_polled(0));
}

TEST_CASE("a process that alone has a socket is told from those that lack it") {
  TestLoop t;
  int ended = 0;
  Reaper reaper(t.loop, [&](pid_t, const ExitStatus&) { ++ended; });
  auto one = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 16);
  REQUIRE(one.ok());
  const std::uint64_t inode = inode_of(one->fd.get());
  const SpawnOptions sleeper = {.argv = {"sleep", "60"}, .env = {"PATH=/usr/bin:/bin"}};
  SpawnOptions with = sleeper;
  with.pass_fds = {one->fd.get()};
  auto lacks = spawn(sleeper);
  auto holds = spawn(with);
  REQUIRE(lacks.ok());
  REQUIRE(holds.ok());
  const WorkerSockets both({*lacks, *holds});
  CHECK(both.holds_alone(*holds, inode));
  CHECK_FALSE(both.holds_alone(*lacks, inode));
  CHECK_FALSE(WorkerSockets({*lacks, *holds, ::getpid()}).holds_alone(*holds, inode));
  CHECK(both.holds(inode) == Holds::kYes);
  CHECK(both.holds(*lacks, inode) == Holds::kNo);
  CHECK(both.holds(*holds, inode) == Holds::kYes);
  for (const pid_t pid : {*lacks, *holds}) CHECK(signal_process(pid, SIGKILL).ok());
  REQUIRE(t.run_until([&] { return ended == 2; }));
}

TEST_CASE("nothing is found for processes that are not there") {
  CHECK(WorkerSockets({}).listeners(0).empty());
  CHECK_FALSE(WorkerSockets({}).are_all_seen());
  CHECK(WorkerSockets({999'999'999}).listeners(0).empty());
}

}  // namespace
}  // namespace shoal::reactor::worker_sockets_test
