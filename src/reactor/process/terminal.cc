#include "reactor/process/terminal.h"

#include <poll.h>
#include <unistd.h>

#include <array>
#include <cstdio>

namespace shoal::reactor {

bool in_foreground_of_terminal() { return ::tcgetpgrp(STDIN_FILENO) == ::getpgrp(); }

bool can_ask_at_terminal() {
  // Reading our controlling terminal from the background would stop us with SIGTTIN. Any other terminal, for which
  // tcgetpgrp() fails, is always safe to read.
  const bool may_read = ::isatty(STDIN_FILENO) != 0 && (::tcgetpgrp(STDIN_FILENO) < 0 || in_foreground_of_terminal());
  return may_read && (::isatty(STDERR_FILENO) != 0 || ::isatty(STDOUT_FILENO) != 0);
}

std::string ask_at_terminal(std::string_view question, Duration wait) {
  std::FILE* const screen = ::isatty(STDERR_FILENO) != 0 ? stderr : stdout;
  std::fwrite(question.data(), 1, question.size(), screen);
  std::fflush(screen);
  pollfd input{STDIN_FILENO, POLLIN, 0};
  std::array<char, 256> line{};  // One read() from a terminal returns at most one line.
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

// Does nothing in the background, where another job owns the terminal and tcsetattr() would stop us with SIGTTOU.
void TerminalModes::restore() const {
  if (before_ && in_foreground_of_terminal()) ::tcsetattr(STDIN_FILENO, TCSANOW, &*before_);
}

}  // namespace shoal::reactor
