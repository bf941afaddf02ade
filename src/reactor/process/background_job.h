// BackgroundJob runs blocking disk I/O in a forked child process, so that the event loop stays responsive.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/result.h"
#include "reactor/fs/forked_call.h"
#include "reactor/handle.h"
#include "reactor/loop.h"

namespace shoal::reactor {

class BackgroundJob {
 public:
  using Work = std::function<Result<void>()>;
  using Done = std::function<void(const Result<void>&)>;

  /// `done` is called at most once per job, and never from within start().
  BackgroundJob(Loop& loop, Done done);
  /// Waits for a running job as finish() does, but does not call `done`.
  ~BackgroundJob();
  BackgroundJob(const BackgroundJob&) = delete;
  BackgroundJob& operator=(const BackgroundJob&) = delete;

  /// Sets the path that is named in error messages if a job hangs.
  void set_path(std::string path) { path_ = std::move(path); }

  /// Runs `work` in a child that keeps only the standard streams and `kept_fds` open. If forking fails, `work` runs
  /// synchronously in this process instead. Only in that case does the caller see its changes to memory.
  /// REQUIRES: !is_running().
  void start(const Work& work, KeptFds kept_fds = kNoFds);
  /// Works like start(), but `work` returns bytes, which the `done` callback can fetch with take_output().
  void start_with_output(const ForkedCall::Work& work, KeptFds kept_fds = kNoFds);
  [[nodiscard]] std::string take_output() { return std::exchange(output_, {}); }
  [[nodiscard]] bool is_running() const { return call_.has_value(); }
  /// REQUIRES: is_running().
  [[nodiscard]] Duration age() const { return call_->age(); }

  /// Blocks until the job finishes or the given time has passed. Calls `done` if the job has finished.
  void wait(Duration most);
  /// Blocks until the job finishes, and calls `done`. Use this during shutdown. A job that hangs is killed after a few
  /// seconds, and fails with kStalled.
  void finish();
  /// Kills the job without calling `done`.
  void cancel();

 private:
  [[nodiscard]] bool wait_at_shutdown();
  void on_timer();

  Loop& loop_;
  Done done_;
  std::string path_;
  std::optional<ForkedCall> call_;
  Watch report_;
  Timer timer_;  // The timer polls the job if the event loop cannot watch its descriptor.
  std::string output_;
};

}  // namespace shoal::reactor
