// Work that waits for the disk, done by a forked copy of this process so that the loop goes on answering.
#pragma once

#include <sys/types.h>

#include <functional>

#include "base/result.h"
#include "reactor/loop.h"
#include "reactor/process/pipe_reader.h"

namespace shoal::reactor {

class BackgroundJob {
 public:
  using Work = std::function<Result<void>()>;
  using Done = std::function<void(const Result<void>&)>;

  /// `done` is called once for each `start`, never inside it.
  BackgroundJob(Loop& loop, Done done);
  /// Waits for work that is under way; `done` is not called.
  ~BackgroundJob();
  BackgroundJob(const BackgroundJob&) = delete;
  BackgroundJob& operator=(const BackgroundJob&) = delete;

  /// `work` sees the memory as it is now, and no descriptor but `kept_fd`. It must not count on changing memory, nor on
  /// not changing it: where no process can be started it is done here and now. REQUIRES: not running.
  void start(const Work& work, int kept_fd = -1);
  [[nodiscard]] bool is_running() const { return is_running_; }
  /// For the way out: blocks until the work is over, and calls `done`.
  void finish();

 private:
  void wait_for_result();

  Loop& loop_;
  Done done_;
  PipeReader report_;
  Timer done_here_;
  pid_t pid_ = 0;
  bool is_running_ = false;
  Result<void> result_;
};

}  // namespace shoal::reactor
