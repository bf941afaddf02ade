// DetachedProcess runs a program that may outlive this process, or whose children may.
//
// The program gets its own session, so Ctrl-C does not reach it. Its output goes to a temporary file, because a pipe to
// this process would break when we exit. Sharing our stderr is no better, because whoever reads that (ssh or a shell
// pipeline) would see no EOF until the program exits too.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "base/result.h"
#include "reactor/fd.h"
#include "reactor/process/process.h"

namespace shoal::reactor {

class DetachedProcess {
 public:
  /// The output file's path starts with `path_prefix`. If the file cannot be created, the program writes to our stderr.
  [[nodiscard]] Result<void> start(SpawnOptions command, const std::string& path_prefix);

  /// Returns the exit status (128 + n for signal n) on the first call after the program has exited, and nullopt on all
  /// other calls. The status is 0 if other code has already reaped the process.
  [[nodiscard]] std::optional<int> take_exit();
  /// Returns the program's pid, or 0 before start() and after take_exit() has reported the exit.
  [[nodiscard]] pid_t pid() const { return pid_; }
  /// Returns the output written since the previous call, limited to the last 1 MiB.
  [[nodiscard]] std::string take_output();
  /// Stops reading the output. If some process still has the output file open for writing, returns its path. Otherwise
  /// deletes the file and returns an empty string.
  [[nodiscard]] std::string release_output();

 private:
  [[nodiscard]] OwnedFd create_output(const std::string& path_prefix);

  pid_t pid_ = 0;
  std::string path_;
  OwnedFd reader_;
  off_t offset_ = 0;
};

}  // namespace shoal::reactor
