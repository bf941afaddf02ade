// A task's server, as the task sees it: processes that shoal starts (WorkerProcesses), or a server that it attaches to
// (AttachedServer). What is not abstract here concerns processes, and does nothing for a server that has none of ours.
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

/// What is told of generations. A call may ask for anything.
class WorkerHandler {
 public:
  virtual ~WorkerHandler() = default;
  virtual void on_worker_started(std::uint32_t generation, pid_t pid) = 0;
  /// `exit_code`: 126 not executable, 127 not found. It has been said in the log. Nothing else comes of this
  /// generation.
  virtual void on_worker_not_started(std::uint32_t generation, int exit_code) = 0;
  virtual void on_worker_ready(std::uint32_t generation, task::ReadyBy by) = 0;
  /// A ready worker has begun to accept on the passed socket or the offered port, which replaces its previous port.
  virtual void on_worker_moved(std::uint32_t /*generation*/) {}
  /// After it was ready: somebody accepts at this service too, or nobody has for some seconds.
  virtual void on_service(std::uint32_t generation, std::size_t service, bool accepts) = 0;
  /// `in_background`: what was started has ended with 0 as soon as its server was there, or before, and that runs on.
  virtual void on_worker_exit(std::uint32_t generation, const reactor::ExitStatus& status, bool in_background) = 0;
  /// Worker::stopped_services has changed.
  virtual void on_stopped_or_continued() = 0;
  /// After its exit, often at once.
  virtual void on_worker_gone(std::uint32_t generation) = 0;
};

class Worker {
 public:
  virtual ~Worker() = default;

  /// The error is finished for the log.
  [[nodiscard]] virtual Result<void> open() { return {}; }
  /// Starts a generation, and watches until it is ready. ServicePorts::prepare explains `own_port`.
  virtual void start(std::uint32_t generation, ServicePorts& ports, IpAddress advertised, bool own_port) = 0;
  /// The node has got another address.
  virtual void advertised_at(const IpAddress& /*address*/) {}
  /// Nothing more is asked or told about readiness.
  virtual void stop_watching() = 0;
  /// A bit for each service at which somebody of this generation was seen to accept.
  [[nodiscard]] virtual std::uint32_t accepts(std::uint32_t generation) const = 0;
  /// Why the last generation is not ready, as far as it was looked for.
  [[nodiscard]] virtual const diagnosis::WorkerTrouble& trouble() const = 0;
  /// The same in a few words for `shoal health`; may be empty.
  [[nodiscard]] virtual std::string_view why_not_ready() const = 0;
  /// Describes the serving generation.
  [[nodiscard]] virtual CheckContext& checks() = 0;
  /// Describes the generation that was started last.
  [[nodiscard]] virtual CheckContext& new_checks() { return checks(); }
  /// The leader of some generation runs; an attached server listens.
  [[nodiscard]] virtual bool any_runs() const = 0;
  /// The workers of `out`. `serving` is the supervisor's generation.
  virtual void fill_status(Instant now, std::uint32_t serving, bool is_ready, admin::TaskStatus& out) const = 0;
  /// A bit for each service at which the ready worker serves nobody for now.
  [[nodiscard]] virtual std::uint32_t stopped_services() const = 0;
  /// Why, for the first service.
  [[nodiscard]] virtual std::string_view why_stopped() const = 0;
  /// Returns what an operator can do about that, or an empty text.
  [[nodiscard]] virtual std::string_view fix_for_stopped() const = 0;
  /// For the way out: SIGKILL to everybody below us, a wait for their ends, and their last words.
  virtual void end_all() = 0;

  /// After a drain: an attached server that served when the stop began has stopped listening by itself.
  [[nodiscard]] virtual bool has_left_early() const { return false; }
  /// Connections of ours that should have shown that the last generation accepts, and that another one accepted.
  [[nodiscard]] virtual std::uint32_t taken_by_others() const { return 0; }
  /// Its leader and what that has started; none where it has exited.
  [[nodiscard]] virtual std::vector<pid_t> processes_of(std::uint32_t /*generation*/) const { return {}; }
  /// Returns the last lines of the worker that was started last.
  [[nodiscard]] virtual admin::LastOutput last_output() { return {}; }
  /// What runs on of the last worker that went into the background.
  [[nodiscard]] virtual std::string_view left_behind() const { return {}; }
  /// Nothing happens where it is gone. `whole_group`: not the leader alone.
  virtual void signal(std::uint32_t /*generation*/, int /*signal*/, bool /*whole_group*/) {}
  /// The generation that serves, or is to: it is watched for being stopped (SIGSTOP and the like).
  virtual void follow(std::uint32_t /*generation*/) {}
  virtual void suspect_stop() {}
  /// SIGCONT to that generation, in case it is stopped: requests in flight are about to be waited for.
  virtual void resume() {}
};

inline constexpr std::string_view kWorkerStopped =
    "it is stopped, by a signal (SIGCONT continues it), a debugger or a frozen cgroup";

}  // namespace shoal::app
