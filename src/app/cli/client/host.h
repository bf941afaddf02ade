// Host is everything outside a command that its Client uses: the clock, the control sockets, signals and the output.
// SystemHost is the real one. Unit tests replace it with a script, in which time is virtual.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "app/control/control_socket.h"
#include "base/result.h"
#include "base/time.h"
#include "cli/client/control_reply.h"
#include "config/load.h"
#include "reactor/loop.h"

namespace shoal::app {

struct LocalShoals {
  std::vector<ControlPlace> running;
  std::vector<ControlPlace> denied{};  // These sockets belong to other users.
  std::vector<std::string> errors{};   // These say why connections failed, except to the sockets of dead processes.
};

class Host {
 public:
  [[nodiscard]] virtual Instant now() = 0;
  /// Runs loop() for `time`. It returns early if a deferred signal arrives.
  virtual void pause(Duration time) = 0;
  [[nodiscard]] virtual reactor::Loop& loop() = 0;

  /// Sends an HTTP request to all `sockets` concurrently, and returns the results in the same order. An error has the
  /// kind kAbsent if nothing listens, and kSilent if no complete response has arrived within `timeout`.
  [[nodiscard]] virtual std::vector<Result<cli::ControlReply>> send(const std::vector<std::string>& sockets,
                                                                    const std::string& request, Duration timeout) = 0;
  /// Finds the shoals that listen in the default locations, and have the role and port in `settings`.
  [[nodiscard]] virtual LocalShoals find_shoals(const config::Loaded& settings) = 0;
  /// Returns the pid of the process that listens on `socket`, or 0 if it is unreachable or in another pid namespace.
  [[nodiscard]] virtual pid_t process_at(const std::string& socket) = 0;

  /// From now on, SIGINT, SIGTERM and SIGHUP print "interrupted; " and `what_stays` before they end the process. A
  /// command calls this once it has changed something.
  virtual void say_if_interrupted(const std::string& what_stays) = 0;
  /// From now on, those signals only set signal(). A command calls this if it has work to do before it ends.
  virtual void defer_signals() = 0;
  /// Returns the deferred signal that has arrived, or 0.
  [[nodiscard]] virtual int signal() = 0;
  virtual void forget_signal() = 0;

  /// Writes to stdout. Returns 0, or an exit code if the write has failed.
  [[nodiscard]] virtual int print(const std::string& text) = 0;
  /// Writes one line to stderr.
  virtual void print_problem(const std::string& line) = 0;

 protected:
  ~Host() = default;
};

}  // namespace shoal::app
