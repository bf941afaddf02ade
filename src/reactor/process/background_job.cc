#include "reactor/process/background_job.h"

#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

#include "base/check.h"
#include "reactor/process/process.h"

namespace shoal::reactor {
namespace {

/// What the child writes as its last act. Small enough for a pipe to take it whole.
struct JobReport {
  bool is_ok = false;
  int code = 0;
  std::array<char, 1024> message{};
};

[[noreturn]] void run_job(const BackgroundJob::Work& work, int report_fd) {
  const Result<void> result = work();
  JobReport report{.is_ok = result.ok()};
  if (!result.ok()) {
    report.code = result.error().code;
    result.error().message.copy(report.message.data(), report.message.size() - 1);
  }
  ::_exit(::write(report_fd, &report, sizeof report) == sizeof report ? 0 : 1);
}

}  // namespace

BackgroundJob::BackgroundJob(Loop& loop, Done done)
    : loop_(loop),
      done_(std::move(done)),
      report_(loop, [this] { finish(); }),
      done_here_(loop, [this] { finish(); }) {}

BackgroundJob::~BackgroundJob() { wait_for_result(); }

void BackgroundJob::start(const Work& work, int kept_fd) {
  SHOAL_ASSERT(!is_running_);
  is_running_ = true;
  const Result<OwnedFd> pipe = report_.open();
  const pid_t pid = pipe.ok() ? fork_bare({pipe.value().get(), kept_fd}) : -1;
  if (pid == 0) run_job(work, pipe.value().get());
  if (pid > 0) {
    pid_ = pid;
    return;
  }
  report_.close();
  result_ = work();
  done_here_.at(loop_.now());
}

void BackgroundJob::finish() {
  if (!std::exchange(is_running_, false)) return;
  done_here_.stop();
  wait_for_result();
  done_(std::exchange(result_, {}));
}

void BackgroundJob::wait_for_result() {
  if (pid_ == 0) return;
  // A Reaper may have been quicker, which is why the result does not come as an exit status.
  while (::waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
  pid_ = 0;
  std::array<std::uint8_t, sizeof(JobReport)> bytes{};
  JobReport report;
  if (report_.read(bytes) != bytes.size()) {
    result_ = Error{EINTR, "the process that writes the file was killed"};
  } else if (std::memcpy(&report, bytes.data(), bytes.size()); !report.is_ok) {
    result_ = Error{report.code, report.message.data()};
  }
  report_.close();
}

}  // namespace shoal::reactor
