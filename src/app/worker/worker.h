// Worker is the interface through which `shoal task` manages the user's server. WorkerProcesses implements it for
// processes that shoal starts, and AttachedServer for a server that something else starts. The methods for managing
// processes do nothing by default, because an attached server does not need them.
//
// Each start of the worker is a "generation", identified by a number. A worker has one port per "service", and service
// 0 is the main one.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "admin/renewal.h"
#include "admin/status.h"
#include "app/worker/check_command.h"
#include "app/worker/service_ports.h"
#include "app/worker/worker_inspection.h"
#include "reactor/process/process.h"
#include "task/readiness.h"

namespace shoal::app {

/// Receives the events of a Worker. The callbacks may call any method of the Worker.
class WorkerHandler {
 public:
  virtual ~WorkerHandler() = default;
  virtual void on_worker_started(std::uint32_t generation, pid_t pid) = 0;
  /// Reports a failure to start, which has already been logged. `exit_code` is 126 if the program is not executable,
  /// and 127 if it was not found. No further events follow for this generation.
  virtual void on_worker_not_started(std::uint32_t generation, int exit_code) = 0;
  virtual void on_worker_ready(std::uint32_t generation, task::ReadyBy by) = 0;
  /// Reports that a ready worker has changed its port, by starting to accept connections on the socket that it
  /// inherited from shoal or on the port in $PORT.
  virtual void on_worker_moved(std::uint32_t /*generation*/) {}
  /// Reports on a service other than service 0. `accepts` is true if the ready worker has started to accept that
  /// service's connections. It is false if the worker has still not done so after several seconds, or if an attached
  /// server has stopped doing so.
  virtual void on_service(std::uint32_t generation, std::size_t service, bool accepts) = 0;
  /// `in_background` is true if the worker daemonized: its main process exited with status 0 during or right after
  /// startup, and left a server running.
  virtual void on_worker_exit(std::uint32_t generation, const reactor::ExitStatus& status, bool in_background) = 0;
  /// Reports that Worker::stopped_services() has changed.
  virtual void on_stopped_or_continued() = 0;
  /// Reports that the generation's remaining processes have ended. This follows on_worker_exit(), often immediately.
  virtual void on_worker_gone(std::uint32_t generation) = 0;
};

class Worker {
 public:
  virtual ~Worker() = default;

  /// On failure, the error message is complete and ready to be logged.
  [[nodiscard]] virtual Result<void> open() { return {}; }
  /// Sets the command, the directory and the variables for the next start(), including its second attempt.
  virtual void set_launch(const config::Worker& /*launch*/) {}
  /// Starts a generation, and probes it until it is ready. `own_port` requests a new socket instead of one shared with
  /// the previous generation (see ServicePorts::prepare).
  virtual void start(std::uint32_t generation, ServicePorts& ports, IpAddress advertised, bool own_port) = 0;
  /// Call this when the task's advertised address changes.
  virtual void advertised_at(const IpAddress& /*address*/) {}
  /// Stops probing and reporting readiness.
  virtual void stop_watching() = 0;
  /// Returns a mask in which bit i is set if the generation has been seen to accept connections for service i.
  [[nodiscard]] virtual std::uint32_t accepts(std::uint32_t generation) const = 0;
  /// Returns the diagnosis, if one has been made, of why the newest generation is not ready.
  [[nodiscard]] virtual const status::WorkerTrouble& trouble() const = 0;
  /// Returns a short reason why the worker is not ready, for `shoal health`. The result may be empty.
  [[nodiscard]] virtual std::string_view why_not_ready() const = 0;
  /// Returns the context for running checks against the serving generation.
  [[nodiscard]] virtual CheckContext& checks() = 0;
  /// Returns the context for running checks against the newest generation.
  [[nodiscard]] virtual CheckContext& new_checks() { return checks(); }
  /// Returns true if any generation's main process is running or, for an attached server, if the server is listening.
  [[nodiscard]] virtual bool any_runs() const = 0;
  /// Fills in the worker fields of `out`. `serving` is the current generation, as opposed to a replacement that is
  /// still starting.
  virtual void fill_status(Instant now, std::uint32_t serving, bool is_ready, admin::TaskStatus& out) const = 0;
  /// Returns a mask in which bit i is set if service i is temporarily unavailable because its processes are suspended.
  /// An attached server that is down sets only bit 0, and so does a worker whose port is in doubt.
  [[nodiscard]] virtual std::uint32_t stopped_services() const = 0;
  /// Returns the reason why stopped_services() includes service 0.
  [[nodiscard]] virtual std::string_view why_stopped() const = 0;
  /// Returns advice for the operator on how to fix the problem in why_stopped(), or an empty string.
  [[nodiscard]] virtual std::string_view fix_for_stopped() const = 0;
  /// Kills all descendant processes with SIGKILL at shutdown, waits for them to exit, and forwards their remaining
  /// output.
  virtual void end_all() = 0;

  /// Call this after the final drain. Returns true if an attached server stopped listening before the drain finished.
  [[nodiscard]] virtual bool has_left_early() const { return false; }
  /// Returns how many readiness probe connections meant for the newest generation were accepted by another generation
  /// that shares its port.
  [[nodiscard]] virtual std::uint32_t taken_by_others() const { return 0; }
  /// Returns the generation's main process and its descendants, or an empty list if the main process has exited.
  [[nodiscard]] virtual std::vector<pid_t> processes_of(std::uint32_t /*generation*/) const { return {}; }
  /// Returns the last lines of output of the newest generation.
  [[nodiscard]] virtual admin::LastOutput last_output() { return {}; }
  /// Describes the processes left running by the last worker that daemonized.
  [[nodiscard]] virtual std::string_view left_behind() const { return {}; }
  /// Signals the generation's main process, or its process group if `whole_group`. Does nothing if the generation is
  /// gone.
  virtual void signal(std::uint32_t /*generation*/, int /*signal*/, bool /*whole_group*/) {}
  /// Returns true if the generation's main process has a handler for this signal.
  [[nodiscard]] virtual bool handles(std::uint32_t /*generation*/, int /*signal*/) const { return false; }
  /// Resets the connections that wait on the passed sockets of the last ready worker, and returns their number.
  virtual std::uint32_t reset_queued() { return 0; }
  /// Selects the generation to monitor for suspension, such as by SIGSTOP. Pass the generation that is serving or is
  /// about to serve.
  virtual void follow(std::uint32_t /*generation*/) {}
  /// Call this for each SIGTERM that the task gets. Returns true if the signal is no request to stop, because a
  /// starting worker has sent it in the belief that its parent is its predecessor.
  [[nodiscard]] virtual bool takes_sigterm_from(pid_t /*sender*/) { return false; }
  virtual void suspect_stop() {}
  /// Sends SIGCONT to the generation given to follow(). Call this before a drain, so that a suspended worker can finish
  /// its requests.
  virtual void resume() {}
};

inline constexpr std::string_view kWorkerStopped =
    "it is stopped, by a signal (SIGCONT continues it), a debugger or a frozen cgroup";

}  // namespace shoal::app
