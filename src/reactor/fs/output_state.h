// Tells whether the lines that a process writes to its stdout arrive.
//
// A relay (see output_relay.h) outlives the shoal that has started it, and cannot leave a note on a disk that is full.
// So it publishes its error as an advisory lock on its pipe, which anyone who can open that pipe can query.
#pragma once

#include <sys/types.h>

namespace shoal::reactor {

struct OutputState {
  bool has_no_reader = false;
  int write_error = 0;  // This is the errno of the relay's last write, or 0 if that has worked.
};

/// The relay calls this with the read end of its pipe, and with an errno or 0.
void publish_write_error(int pipe, int error);

/// Returns the state of the stdout of the process `pid`. Only a pipe has one. If we may not look at that process, this
/// returns the state of our own stdout, which the process has usually inherited.
[[nodiscard]] OutputState stdout_state_of(pid_t pid);

}  // namespace shoal::reactor
