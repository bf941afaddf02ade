#include "app/task/image_signal.h"

#include <unistd.h>

#include <csignal>

#include "reactor/signals.h"
#include "reactor/system.h"

namespace shoal::app {

bool is_image_stop_signal(int signal, int sender) {
  // The kernel sends these signals for a terminal, after Ctrl-\ or a resize.
  if ((signal != SIGQUIT && signal != SIGWINCH) || sender == reactor::Signals::kKernel) return false;
  // Whoever relays a terminal's resize, as an init or `docker run -t` does, sends SIGWINCH too.
  const bool has_terminal =
      reactor::is_terminal(STDIN_FILENO) || reactor::is_terminal(STDOUT_FILENO) || reactor::is_terminal(STDERR_FILENO);
  if (signal == SIGWINCH && has_terminal) return false;
  // The parent of a container's first process is outside its PID namespace. That process is not number 1 if several
  // containers share the namespace, as those of a pod can.
  const bool is_first_process = ::getppid() == 0;
  // An init, such as that of `docker run --init`, passes the signal on. systemd is process 1 too, but sends these
  // signals only for an operator's `systemctl kill`.
  const bool is_from_init = sender == 1 && !reactor::environment_variable("INVOCATION_ID");
  return is_first_process || is_from_init;
}

}  // namespace shoal::app
