// Runs a program that may outlive this process, or may leave others behind that do.
//
// The program has a session of its own, so Ctrl-C does not reach it. Its output goes to a temporary file. A pipe would
// break when this process exits, and our own stderr would keep ssh or a pipeline waiting for the last writer.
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
  /// The file's name begins with `path_prefix`. If it cannot be created, the program writes to our stderr.
  [[nodiscard]] Result<void> start(SpawnOptions command, const std::string& path_prefix);

  /// Returns the program's status, as a shell gives it, once after its exit. It is 0 if a Reaper has taken the status.
  [[nodiscard]] std::optional<int> take_exit();
  /// Returns 0 unless the program was running at the last `take_exit`.
  [[nodiscard]] pid_t pid() const { return pid_; }
  /// Returns the output since the last call, or the end of it if there is much.
  [[nodiscard]] std::string take_output();
  /// Stops reading the output. Returns the file's path if some process still writes there, and otherwise removes it.
  [[nodiscard]] std::string release_output();

 private:
  [[nodiscard]] OwnedFd create_output(const std::string& path_prefix);

  pid_t pid_ = 0;
  std::string path_;
  OwnedFd reader_;
  off_t offset_ = 0;
};

}  // namespace shoal::reactor
