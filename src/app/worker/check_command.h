// CheckCommand runs a program as a readiness or health check. CheckContext holds what any kind of check needs to know
// about the worker, the server that is being checked.
#pragma once

#include <sys/types.h>

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "app/worker/service_socket.h"
#include "app/worker/worker_probe.h"
#include "config/config.h"
#include "config/placeholders.h"
#include "reactor/process/subprocess.h"
#include "task/worker_env.h"

namespace shoal::app {

class CheckCommand;

/// A CheckContext describes one run of the worker. The Worker class fills it in.
struct CheckContext {
  std::vector<config::PlaceholderValues::Service> services;
  std::vector<Endpoint> listeners;  // listeners[i] is the bound address of services[i].
  std::vector<bool> speaks_tls;     // speaks_tls[i] is true if services[i] has the protocol "https".
  IpAddress advertised;
  std::vector<std::string> environment;
  std::string directory;                       // This is worker.dir, as it was resolved when the worker started.
  std::vector<std::string> variables;          // This is worker.env, as it was when the worker started.
  std::vector<std::string> inherited;          // This is config::Worker::inherited at that time.
  std::vector<const char*> inherited_entries;  // These point into `inherited`.
  pid_t serving = 0;                           // This is the worker's main process.
  std::vector<CheckCommand*> commands;

  /// Sets `services`, `listeners`, `speaks_tls`, `advertised` and `environment`. Returns the inputs from which
  /// `environment` was built, so that the caller can build the worker's environment from them too.
  task::WorkerSurroundings describe(const config::Config& config, std::span<const ServiceSocket> sockets,
                                    const IpAddress& address);
  /// Returns the command with its placeholders filled in. REQUIRES: describe() has been called.
  [[nodiscard]] std::vector<std::string> filled(const std::vector<std::string>& command) const;
  /// Points `probe` at the listener of `service`. If `check` names another service or port, that takes precedence.
  /// The probe uses TLS if its port belongs to a service that speaks TLS.
  void aim(WorkerProbe& probe, const config::Check& check, std::size_t service) const;
  /// Returns true if the process belongs to a check command rather than to the worker.
  [[nodiscard]] bool owns(pid_t pid) const;
};

/// Runs one command at a time, in a new process group that is killed when the command exits. The caller must enforce
/// any timeout.
class CheckCommand {
 public:
  enum class Result : std::uint8_t {
    kPassed,
    kFailed,
    kNotTried,  // shoal ran out of file descriptors, processes or memory, so the worker's state is unknown.
  };
  /// `context` and `argv` must outlive this object.
  CheckCommand(reactor::Loop& loop, CheckContext& context, const std::vector<std::string>& argv,
               std::function<void(Result)> handler);
  ~CheckCommand();
  CheckCommand(const CheckCommand&) = delete;
  CheckCommand& operator=(const CheckCommand&) = delete;

  /// Starts the command, with the environment variable MAINPID set to `worker` unless that is 0. The handler is never
  /// called before this returns.
  void run(pid_t worker);
  /// Kills the running command with SIGKILL. The handler is not called.
  void end();
  /// Returns a one-line description of the last failed run, including the end of its output.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  /// Returns the process group of the last run, or 0.
  [[nodiscard]] pid_t group() const { return process_.group(); }

 private:
  void on_exit(const reactor::ProcessResult& result);
  void fail_soon(Result result, std::string why);

  reactor::Loop& loop_;
  CheckContext& context_;
  const std::vector<std::string>& argv_;
  std::function<void(Result)> handler_;
  reactor::Subprocess process_;
  reactor::Timer soon_;
  Result result_ = Result::kFailed;  // The timer `soon_` passes this result to the handler.
  std::string failure_;
};

}  // namespace shoal::app
