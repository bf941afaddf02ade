#include "reactor/process/reaper.h"

#include <sys/wait.h>

#include <csignal>

namespace shoal::reactor {

Reaper::Reaper(Loop& loop, Handler handler, StopHandler on_stopped)
    : loop_(loop),
      handler_(std::move(handler)),
      on_stopped_(std::move(on_stopped)),
      sigchld_(loop, {SIGCHLD}, [this](int, int) { reap(); }),
      sweep_(loop, [this] { reap(); }) {
  sweep_.at(loop.now());
}

// One SIGCHLD may stand for many children.
void Reaper::reap() {
  int status = 0;
  const int options = WNOHANG | (on_stopped_ ? WUNTRACED | WCONTINUED : 0);
  for (pid_t pid = ::waitpid(-1, &status, options); pid > 0; pid = ::waitpid(-1, &status, options)) {
    if (WIFSTOPPED(status) || WIFCONTINUED(status)) {
      loop_.refresh();
      on_stopped_(pid, WIFSTOPPED(status) ? WSTOPSIG(status) : 0);
      continue;
    }
    ++reaped_;
    ExitStatus out;
    if (WIFSIGNALED(status)) {
      out.signal = WTERMSIG(status);
    } else {
      out.code = WEXITSTATUS(status);
    }
    loop_.refresh();
    handler_(pid, out);
  }
}

}  // namespace shoal::reactor
