#include "reactor/process/terminal.h"

#include <poll.h>
#include <unistd.h>

#include <array>
#include <cstdio>

namespace shoal::reactor {

bool in_foreground_of_terminal() { return ::tcgetpgrp(STDIN_FILENO) == ::getpgrp(); }

bool can_ask_at_terminal() {
  // Only our controlling terminal has a background, from which a read would stop us.
  const bool may_read = ::isatty(STDIN_FILENO) != 0 && (::tcgetpgrp(STDIN_FILENO) < 0 || in_foreground_of_terminal());
  return may_read && (::isatty(STDERR_FILENO) != 0 || ::isatty(STDOUT_FILENO) != 0);
}

std::string ask_at_terminal(std::string_view question, Duration wait) {
  std::FILE* const screen = ::isatty(STDERR_FILENO) != 0 ? stderr : stdout;
  std::fwrite(question.data(), 1, question.size(), screen);
  std::fflush(screen);
  pollfd input{STDIN_FILENO, POLLIN, 0};
  std::array<char, 256> line{};  // A terminal hands over one line at a time.
  const bool is_typed = ::poll(&input, 1, static_cast<int>(to_ms(wait))) > 0;
  const ssize_t size = is_typed ? ::read(STDIN_FILENO, line.data(), line.size()) : 0;
  if (size > 0) return {line.data(), static_cast<std::size_t>(size)};
  std::fputc('\n', screen);
  return {};
}

void TerminalModes::remember() {
  termios modes{};
  if (in_foreground_of_terminal() && ::tcgetattr(STDIN_FILENO, &modes) == 0) before_ = modes;
}

// From the background it would stop us, and the modes are somebody else's there.
void TerminalModes::restore() const {
  if (before_ && in_foreground_of_terminal()) ::tcsetattr(STDIN_FILENO, TCSANOW, &*before_);
}

}  // namespace shoal::reactor
