// Keeps a log file on a remote file system from stopping those who write to it.
#pragma once

namespace shoal::reactor {

/// If stdout or stderr is such a file, a pipe takes its place, and a process of its own copies from the pipe to the
/// file. That process ends when the last writer has gone. To be called before this process becomes a subreaper.
void relay_remote_output();

}  // namespace shoal::reactor
