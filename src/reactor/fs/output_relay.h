// A separate process writes a log file when writing it directly would do harm: a remote file system can hang, and
// HAProxy overwrites a file that it should append to. Such a process can also leave lines out.
#pragma once

#include <functional>
#include <string_view>

#include "reactor/fd.h"

namespace shoal::reactor {

/// If stdout or stderr is a remote file, a pipe takes its place, and a process of its own copies from the pipe to the
/// file. That process ends when the last writer has gone. To be called before this process becomes a subreaper.
void relay_remote_output();

/// Relays stdout in the same way if it is a file that was opened for appending, as by `>>` or nohup. HAProxy clears
/// O_APPEND when it first logs to a descriptor, and would then write over the file's earlier lines.
void relay_appended_stdout();

/// A pipe whose lines a process of its own copies to stderr. That process lives as long as any writer, so a child that
/// outlives this process keeps its log. Lines are lost while nobody reads stderr.
class FilteredStderr {
 public:
  /// The other process calls this for each line that is not empty, without its newline.
  using Drops = std::function<bool(std::string_view line)>;

  FilteredStderr() = default;
  /// Call this before this process becomes a subreaper.
  explicit FilteredStderr(const Drops& drops);

  /// Returns the descriptor to write to, or -1 if there is no such process.
  [[nodiscard]] int fd() const { return pipe_.get(); }
  /// Waits, for 200 ms at most, until the lines that have been written so far have reached stderr.
  void flush() const;

 private:
  OwnedFd pipe_;
};

}  // namespace shoal::reactor
