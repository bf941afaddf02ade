// Handles the terminal on which shoal was started, for workers (the user's servers, which shoal runs) that read from it
// and commands that prompt the user.
//
// A worker in its own process group would be a background job, which the kernel stops (SIGTTIN) when it reads the
// terminal. Such a worker therefore gets its own session, where job control does not apply. It can read and change
// terminal modes through the inherited descriptor, while Ctrl-C still goes to shoal.
#pragma once

#include <termios.h>

#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace shoal::reactor {

/// Returns true if stdin is our controlling terminal and we are its foreground job (not started with `&`).
[[nodiscard]] bool in_foreground_of_terminal();

/// Returns true if stdin is a terminal that we may read, and stderr or stdout is also a terminal.
[[nodiscard]] bool can_ask_at_terminal();
/// Prints the question and blocks until the user enters a line. Returns the line, or an empty string on timeout.
[[nodiscard]] std::string ask_at_terminal(std::string_view question, Duration wait);

/// Saves and restores the terminal's modes, because a worker may exit with echo or line buffering turned off.
class TerminalModes {
 public:
  /// Saves the current modes. Does nothing unless we are in the foreground of a terminal.
  void remember();
  void restore() const;

 private:
  std::optional<termios> before_;
};

}  // namespace shoal::reactor
