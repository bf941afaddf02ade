// A separate process writes a log file when writing it directly would do harm: a remote file system can hang, and
// HAProxy overwrites a file that it should append to.
#pragma once

namespace shoal::reactor {

/// If stdout or stderr is a remote file, a pipe takes its place, and a process of its own copies from the pipe to the
/// file. That process ends when the last writer has gone. To be called before this process becomes a subreaper.
void relay_remote_output();

/// Relays stdout in the same way if it is a file that was opened for appending, as by `>>` or nohup. HAProxy clears
/// O_APPEND when it first logs to a descriptor, and would then write over the file's earlier lines.
void relay_appended_stdout();

}  // namespace shoal::reactor
