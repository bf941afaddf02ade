// The terminal on which we were started, for a worker that reads there, and for a command that asks a question.
//
// The kernel stops whoever reads a terminal from the background of its session, and the worker, which has a process
// group of its own, is in the background. One in a session of its own is none of the terminal's processes: it reads and
// sets modes like anybody who has the descriptor, and Ctrl-C still goes to the foreground, which is us.
#pragma once

#include <termios.h>

#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace shoal::reactor {

/// Descriptor 0 is our terminal, and we are in its foreground: not started with `&`.
[[nodiscard]] bool in_foreground_of_terminal();

/// Returns true if stdin is a terminal that we may read, and stderr or stdout is one too.
[[nodiscard]] bool can_ask_at_terminal();
/// Shows the question, and blocks until a line is typed. Returns that line, or nothing if none comes in time.
[[nodiscard]] std::string ask_at_terminal(std::string_view question, Duration wait);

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
