// A Subprocess runs a program to completion in its own process group, and reports its exit status and output.
//
//   process.start(command, 30s, [](const ProcessResult& result) { ... });
//
// It runs one program at a time, and holds no descriptor or buffer between runs. The event loop must have a Reaper, the
// object that collects exited children.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "reactor/fd.h"
#include "reactor/loop.h"
#include "reactor/process/pipe_reader.h"
#include "reactor/process/process.h"
#include "reactor/process/reaper.h"

namespace shoal::reactor {

struct ProcessResult {
  /// As in a shell, the status is 128 + n after signal n, 127 if the program is missing, and 126 if it cannot be
  /// executed. It is EX_OSERR if a lack of descriptors, processes or memory prevented the start.
  int status = 0;
  bool timed_out = false;
  /// This holds stdout and stderr together, or the reason why the program could not be started.
  std::string output;

  [[nodiscard]] bool succeeded() const { return status == 0 && !timed_out; }
  [[nodiscard]] bool is_missing() const { return status == 126 || status == 127; }
};

class Subprocess {
 public:
  enum class Capture : std::uint8_t {
    kHead,  // The first bytes of the output are kept.
    kTail,  // The last bytes are kept.
    kNone,  // The output is not captured, and goes to the descriptors in SpawnOptions.
  };
  struct Options {
    Capture capture = Capture::kHead;
    std::size_t output_bytes_max = 16'384;
    /// If true, the program's process group is killed when the program exits. Leave this false if its children must
    /// survive, as when a reload command starts a new HAProxy.
    bool kills_group_at_exit = false;
  };
  /// The callback runs at most once, and never from within start() or try_start(). It may start another program.
  using Done = std::function<void(const ProcessResult& result)>;

  explicit Subprocess(Loop& loop);
  Subprocess(Loop& loop, const Options& options);
  ~Subprocess();
  Subprocess(const Subprocess&) = delete;
  Subprocess& operator=(const Subprocess&) = delete;

  /// Starts the program, and kills its group after `timeout`. A failure to start is reported through `done` too. If no
  /// pipe can be opened, the program runs without its output being captured. REQUIRES: !is_running().
  void start(SpawnOptions command, Duration timeout, Done done);
  /// Starts the program without a timeout. If the program or its pipe cannot be set up, this returns the error, and
  /// `done` is not called. REQUIRES: !is_running().
  [[nodiscard]] Result<void> try_start(SpawnOptions command, Done done);
  /// Kills a running program with its group, and returns the output so far. `done` is not called.
  std::string stop();

  /// Returns true while `done` is still to be called.
  [[nodiscard]] bool is_running() const { return done_ != nullptr; }
  /// Returns what the running program has printed so far.
  [[nodiscard]] const std::string& output() const { return result_.output; }
  /// Returns true until the last program has been reaped. On a hung file system that can be long after `stop`.
  [[nodiscard]] bool has_child() const { return child_.pid() != 0; }
  /// Returns the process group of the last program that was started, or 0.
  [[nodiscard]] pid_t group() const { return group_; }

 private:
  [[nodiscard]] Result<OwnedFd> redirect_output(SpawnOptions& command);
  [[nodiscard]] Result<void> launch(const SpawnOptions& command);
  void read_output();
  void kill();
  void on_timer();
  void on_exit(const ExitStatus& status);
  [[nodiscard]] ProcessResult take_result();
  void finish();

  Loop& loop_;
  const Options options_;
  ChildWatch child_;
  PipeReader pipe_;
  Timer timer_;
  pid_t group_ = 0;
  ProcessResult result_;
  Done done_;
};

/// Runs the program on a temporary event loop, and blocks until it exits. REQUIRES: this process has no Reaper.
[[nodiscard]] ProcessResult run_to_end(SpawnOptions command, Duration timeout);

/// Adds the variables (NAME=VALUE) to `environment`, replacing any with the same names.
void set_variables(std::vector<std::string>& environment, std::span<const std::string> variables);

}  // namespace shoal::reactor
