#include "reactor/process/background_job.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <vector>

#include "reactor/process/reaper.h"
#include "test_loop.h"

namespace shoal::reactor::background_job_test {
namespace {

struct Jobs {
  [[nodiscard]] Result<void> run(const BackgroundJob::Work& work, int kept_fd = -1) {
    results.clear();
    job.start(work, {kept_fd, -1});
    CHECK(results.empty());
    REQUIRE(t.run_until([this] { return !job.is_running(); }));
    REQUIRE(results.size() == 1);
    return results[0];
  }

  TestLoop t;
  std::vector<Result<void>> results;
  BackgroundJob job{t.loop, [this](const Result<void>& result) { results.push_back(result); }};
};

struct Pipe {
  Pipe() {
    std::array<int, 2> ends{};
    REQUIRE(::pipe2(ends.data(), O_CLOEXEC) == 0);
    reading.reset(ends[0]);
    writing.reset(ends[1]);
  }
  OwnedFd reading;
  OwnedFd writing;
};

TEST_CASE("the loop goes on while a job waits, and finish waits for it") {
  Jobs jobs;
  const Pipe disk;
  jobs.job.start(
      [&]() -> Result<void> {
        char byte = 0;
        return ::read(disk.reading.get(), &byte, 1) == 1 ? Result<void>() : Error{1, "no byte"};
      },
      {disk.reading.get(), -1});
  jobs.t.run_for(20ms);
  CHECK(jobs.job.is_running());
  REQUIRE(::write(disk.writing.get(), "x", 1) == 1);
  jobs.job.finish();
  REQUIRE(jobs.results.size() == 1);
  CHECK(jobs.results[0].ok());
}

TEST_CASE("a job's error comes back, also beside a reaper of all children") {
  Jobs jobs;
  const Reaper reaper(jobs.t.loop, [](pid_t, const ExitStatus&) {});
  for (int i = 0; i < 10; ++i) {
    const Result<void> result = jobs.run([]() -> Result<void> { return Error{ENOSPC, "the disk is full"}; });
    REQUIRE(!result.ok());
    CHECK(result.error().code == ENOSPC);
    CHECK(result.error().message == "the disk is full");
  }
}

TEST_CASE("a job that is killed has failed") {
  Jobs jobs;
  const pid_t test = ::getpid();
  const auto die = [test] {
    if (::getpid() != test) static_cast<void>(::raise(SIGKILL));
    return Result<void>();
  };
  CHECK(!jobs.run(die).ok());
}

TEST_CASE("a job has no descriptor but the one that it keeps") {
  Jobs jobs;
  const Pipe pipe;
  const auto look = [&]() -> Result<void> {
    if (::fcntl(pipe.reading.get(), F_GETFD) >= 0) return Error{0, "it has the other one"};
    return ::fcntl(pipe.writing.get(), F_GETFD) >= 0 ? Result<void>() : Error{0, "it lacks its own"};
  };
  CHECK(jobs.run(look, pipe.writing.get()).ok());
}

}  // namespace
}  // namespace shoal::reactor::background_job_test
