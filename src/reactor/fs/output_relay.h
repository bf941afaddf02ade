// Relays log output through a separate process. This protects shoal from a log file on a remote file system that hangs,
// keeps HAProxy from overwriting a log that it should append to, follows a rotation of the file, and allows lines to be
// filtered out. A relay that is killed is replaced (see relay_input.h).
#pragma once

#include <functional>
#include <string_view>

#include "reactor/fd.h"
#include "reactor/fs/relay_news.h"

namespace shoal::reactor {

/// If stdout or stderr is a file on a remote file system, replaces it with a pipe, which a relay process copies to the
/// file. The relay exits when the last writer closes the pipe. Call this before this process becomes a subreaper, or it
/// would adopt the relay as its child. Does nothing in PID 1.
void relay_remote_output(const RelayReport& report);

/// Sends stdout through a relay process if it is a file. HAProxy inherits our stdout and never opens it again. It also
/// clears O_APPEND when it first logs, so it would overwrite the earlier lines of a file opened by `>>` or nohup. In
/// PID 1, this only seeks to the end of such a file.
void relay_stdout_file(const RelayReport& report);

/// FilteredStderr is a pipe whose lines a relay process filters and copies to stderr. The relay runs until the last
/// writer closes the pipe, so a child that outlives this process can still log. Lines are dropped while stderr is
/// blocked.
class FilteredStderr {
 public:
  /// Returns true to drop a line. The relay process calls this for each non-empty line, without the newline.
  using Drops = std::function<bool(std::string_view line)>;

  FilteredStderr() = default;
  /// Starts the relay. Call this before this process becomes a subreaper, or it would adopt the relay as its child.
  FilteredStderr(const Drops& drops, const RelayReport& report);

  /// Returns the descriptor to write to, or -1 if no relay process was started.
  [[nodiscard]] int fd() const { return pipe_.get(); }
  /// Waits, for 200 ms at most, until the lines that have been written so far have reached stderr.
  void flush() const;

 private:
  OwnedFd pipe_;
};

}  // namespace shoal::reactor
