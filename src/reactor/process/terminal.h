// The terminal on which we were started, for a worker that reads there.
//
// The kernel stops whoever reads a terminal from the background of its session, and the worker, which has a process
// group of its own, is in the background. One in a session of its own is none of the terminal's processes: it reads and
// sets modes like anybody who has the descriptor, and Ctrl-C still goes to the foreground, which is us.
#pragma once

#include <termios.h>

#include <optional>

namespace shoal::reactor {

/// Descriptor 0 is our terminal, and we are in its foreground: not started with `&`.
[[nodiscard]] bool in_foreground_of_terminal();

/// Gives back the modes that a worker may have left behind: no echo, no lines.
class TerminalModes {
 public:
  /// Remembers how they are. Nothing where there is no terminal.
  void remember();
  void restore() const;

 private:
  std::optional<termios> before_;
};

}  // namespace shoal::reactor
