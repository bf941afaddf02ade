// Work that waits for the disk, done by a forked copy of this process so that the loop goes on answering.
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

  /// `done` is called once for each `start`, never inside it.
  BackgroundJob(Loop& loop, Done done);
  /// Waits as `finish` does; `done` is not called.
  ~BackgroundJob();
  BackgroundJob(const BackgroundJob&) = delete;
  BackgroundJob& operator=(const BackgroundJob&) = delete;

  /// Names the file or directory that people are told of if a job hangs.
  void set_path(std::string path) { path_ = std::move(path); }

  /// `work` sees the memory as it is now, and no descriptor but `kept_fds`. It must not count on changing memory, nor
  /// on not changing it: where no process can be started it is done here and now. REQUIRES: not running.
  void start(const Work& work, KeptFds kept_fds = kNoFds);
  /// The same for work that returns bytes, which `done` gets from `take_output`.
  void start_with_output(const ForkedCall::Work& work, KeptFds kept_fds = kNoFds);
  [[nodiscard]] std::string take_output() { return std::exchange(output_, {}); }
  [[nodiscard]] bool is_running() const { return call_.has_value(); }
  /// REQUIRES: running.
  [[nodiscard]] Duration age() const { return call_->age(); }

  /// Blocks for at most `most`, and calls `done` if the work is over by then.
  void wait(Duration most);
  /// For the way out: blocks until the work is over, and calls `done`. Work that hangs is killed after a few seconds,
  /// and has failed with kStalled.
  void finish();
  /// Kills the work; `done` is not called.
  void cancel();

 private:
  [[nodiscard]] bool wait_on_way_out();
  void on_timer();

  Loop& loop_;
  Done done_;
  std::string path_;
  std::optional<ForkedCall> call_;
  Watch report_;
  Timer timer_;  // For a call whose descriptor is not watched.
  std::string output_;
};

}  // namespace shoal::reactor
