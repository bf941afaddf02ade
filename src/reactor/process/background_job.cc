#include "reactor/process/background_job.h"

#include <fcntl.h>

#include <algorithm>

#include "base/check.h"
#include "reactor/fs/stall_guard.h"

namespace shoal::reactor {
namespace {

constexpr Duration kUnwatchedJobPoll = 10ms;
// At shutdown, we wait for a job until kLastJobMost after its start, but for at least kLastJobLeast. That is enough for
// a slow disk that takes 2 s for an fsync. Longer limits would delay the exit when a file system hangs.
constexpr Duration kLastJobMost = 3s;
constexpr Duration kLastJobLeast = 300ms;

/// This flag is set once a job has timed out during shutdown. Later jobs then get only a short wait, so that one hung
/// file system does not cost the full timeout for every job.
bool& has_given_up_a_job() {
  static bool has_given_up = false;
  return has_given_up;
}

}  // namespace

BackgroundJob::BackgroundJob(Loop& loop, Done done)
    : loop_(loop),
      done_(std::move(done)),
      report_(
          loop, [](void* self, Watch::Ready) { static_cast<BackgroundJob*>(self)->wait({}); }, this),
      timer_(loop, [this] { on_timer(); }) {}

BackgroundJob::~BackgroundJob() {
  if (is_running()) static_cast<void>(wait_at_shutdown());
}

void BackgroundJob::start(const Work& work, KeptFds kept_fds) {
  start_with_output(
      [&work]() -> Result<std::string> {
        if (const Result<void> result = work(); !result.ok()) return result.error();
        return std::string();
      },
      kept_fds);
}

void BackgroundJob::start_with_output(const ForkedCall::Work& work, KeptFds kept_fds) {
  SHOAL_ASSERT(!is_running());
  OwnedFd report(::fcntl(call_.emplace(path_, work, kept_fds).fd(), F_DUPFD_CLOEXEC, 0));
  if (report.open() && report_.open(std::move(report)).ok()) return report_.want(true, false);
  timer_.at(loop_.now());
}

void BackgroundJob::on_timer() {
  timer_.at(loop_.now() + kUnwatchedJobPoll);
  wait({});
}

void BackgroundJob::wait(Duration most) {
  if (!call_ || !call_->wait(most)) return;
  Result<std::string> result = call_->take_result();
  cancel();
  output_ = result.ok() ? std::move(result.value()) : std::string();
  done_(result.ok() ? Result<void>() : result.error());
}

void BackgroundJob::finish() {
  if (!is_running()) return;
  if (wait_at_shutdown()) return wait({});
  cancel();
  done_(stall_error(path_));
}

void BackgroundJob::cancel() {
  report_.close();
  timer_.stop();
  call_.reset();
}

bool BackgroundJob::wait_at_shutdown() {
  const bool is_stall_known = has_given_up_a_job() || !stalled_paths().empty();
  if (call_->wait(std::max(is_stall_known ? Duration{} : kLastJobMost - call_->age(), kLastJobLeast))) return true;
  has_given_up_a_job() = true;
  return false;
}

}  // namespace shoal::reactor
