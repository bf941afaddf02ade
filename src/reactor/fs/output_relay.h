// Keeps a log file on a remote file system from stopping those who write to it, and HAProxy from overwriting one.
#pragma once

namespace shoal::reactor {

/// If stdout or stderr is such a file, a pipe takes its place, and a process of its own copies from the pipe to the
/// file. That process ends when the last writer has gone. To be called before this process becomes a subreaper.
void relay_remote_output();

/// Relays stdout in the same way if it is a file that was opened for appending, as by `>>` or nohup. HAProxy clears
/// O_APPEND when it first logs to a descriptor, and would then write over the file's earlier lines.
void relay_appended_stdout();

}  // namespace shoal::reactor
