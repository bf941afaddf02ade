#include "reactor/process/reaper.h"

#include <sys/wait.h>

#include <csignal>
#include <utility>

#include "base/check.h"
#include "reactor/loop_impl.h"

namespace shoal::reactor {

ChildWatch::ChildWatch(Loop& loop, Callback callback) : loop_(loop), callback_(std::move(callback)) {}

void ChildWatch::watch(pid_t pid) {
  SHOAL_ASSERT(pid > 0 && loop_.impl().has_reaper);
  cancel();
  pid_ = pid;
  next_ = std::exchange(loop_.impl().child_watches, this);
}

void ChildWatch::cancel() {
  if (std::exchange(pid_, 0) == 0) return;
  ChildWatch** link = &loop_.impl().child_watches;
  while (*link != this) link = &(*link)->next_;
  *link = next_;
}

Reaper::Reaper(Loop& loop, Handler handler, StopHandler on_stopped)
    : loop_(loop),
      handler_(std::move(handler)),
      on_stopped_(std::move(on_stopped)),
      sigchld_(loop, {SIGCHLD}, [this](int, int) { reap(); }),
      sweep_(loop, [this] { reap(); }) {
  SHOAL_ASSERT(!loop.impl().has_reaper);
  loop.impl().has_reaper = true;
  sweep_.at(loop.now());
}

Reaper::~Reaper() { loop_.impl().has_reaper = false; }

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
    dispatch(pid, out);
  }
}

void Reaper::dispatch(pid_t pid, const ExitStatus& status) {
  for (ChildWatch* child = loop_.impl().child_watches; child != nullptr; child = child->next_) {
    if (child->pid_ != pid) continue;
    child->cancel();
    const ChildWatch::Callback callback = child->callback_;  // The call may destroy the original.
    return callback(status);
  }
  if (handler_) handler_(pid, status);
}

}  // namespace shoal::reactor
