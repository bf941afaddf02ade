#include "reactor/process/terminal.h"

#include <unistd.h>

namespace shoal::reactor {

bool in_foreground_of_terminal() { return ::tcgetpgrp(STDIN_FILENO) == ::getpgrp(); }

void TerminalModes::remember() {
  termios modes{};
  if (in_foreground_of_terminal() && ::tcgetattr(STDIN_FILENO, &modes) == 0) before_ = modes;
}

// From the background it would stop us, and the modes are somebody else's there.
void TerminalModes::restore() const {
  if (before_ && in_foreground_of_terminal()) ::tcsetattr(STDIN_FILENO, TCSANOW, &*before_);
}

}  // namespace shoal::reactor
