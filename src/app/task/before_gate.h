// BeforeGate holds back the task's first start and each renewal until worker.before, a command such as a database
// migration, has succeeded. It also chooses the release (worker_releases.h) that each worker is started from:
//
// - The worker that follows the command gets the release that the command has run in, even if a link has moved since.
// - With worker.before, a crashed worker is restarted from the last good release, because the command has not
//   succeeded for whatever is in place now. While the command runs, that happens regardless of worker.restart.
// - Without worker.before, every worker gets the release that is in place, unless that has been rejected.
//
// The command runs when no other renewal is in progress. Requests that come meanwhile share the next run.
#pragma once

#include <cstdint>
#include <functional>

#include "app/task/task_parts.h"
#include "app/task/task_renewal.h"
#include "app/task/worker_releases.h"
#include "app/task/worker_settings.h"
#include "app/worker/before_command.h"

namespace shoal::app {

class BeforeGate {
 public:
  enum class Asker : std::uint8_t { kCommand, kReload, kSighup };
  struct Handler {
    std::function<IpAddress()> advertised;
    /// The first worker may start if `exit_code` is 0. Otherwise the task must exit with that code.
    std::function<void(int exit_code)> on_first_ended;
    /// The requests of this run have been passed on to the Renewer, and have got `ticket`.
    std::function<void(std::uint32_t run, std::uint32_t ticket)> on_passed;
    std::function<void(std::uint32_t run, const BeforeCommand::Result& result)> on_failed;
    /// The command has ended in a task that stops.
    std::function<void()> on_stopped;
    /// A run has ended, or its requests were withdrawn. The settings of a reload may have been undone.
    std::function<void()> on_idle;
  };

  BeforeGate(const TaskParts& task, ProcessLog& log, TaskRenewal& renewal, WorkerSettings& settings,
             WorkerReleases& releases, Handler handler);

  /// Runs the command for the first worker. Returns false if there is no command.
  [[nodiscard]] bool start();
  /// Returns the number of the run that the renewal must wait for, or 0 if the caller may request it at once.
  [[nodiscard]] std::uint32_t request(Asker asker);
  /// Takes back one request for a run that is_pending(). A command that has begun is left to finish.
  void withdraw(std::uint32_t run);
  /// Returns what to start as this generation.
  [[nodiscard]] config::Worker on_spawn(std::uint32_t generation);
  /// Call this after passing any event to the supervisor.
  void follow();
  void finish() { command_.finish(); }

  [[nodiscard]] const BeforeCommand& command() const { return command_; }
  [[nodiscard]] bool delays_start() const { return is_first_ && command_.is_running(); }
  /// Returns true while a renewal waits for the command.
  [[nodiscard]] bool is_busy() const { return queued_.requests > 0 || (!is_first_ && command_.is_running()); }
  /// Returns true if the next run is about to begin.
  [[nodiscard]] bool is_due() const;
  [[nodiscard]] bool is_running(std::uint32_t run) const { return command_.is_running() && run == running_.number; }
  [[nodiscard]] bool is_pending(std::uint32_t run) const { return is_running(run) || run == queued_.number; }

 private:
  struct Run {
    std::uint32_t number = 0;
    std::uint32_t requests = 0;
    bool has_reload = false;
    bool has_sighup = false;
  };

  void begin_queued();
  void run_command(const config::Worker& launch);
  void on_ended(const BeforeCommand::Result& result);
  void pass();

  const TaskParts& task_;
  TaskRenewal& renewal_;
  WorkerSettings& settings_;
  WorkerReleases& releases_;
  Handler handler_;
  BeforeCommand command_;
  reactor::Timer timer_;
  Run running_;
  Run queued_{1};
  bool is_first_ = true;      // True until the first worker is started.
  bool is_prepared_ = false;  // True if the command has succeeded, and its worker has yet to start.
};

}  // namespace shoal::app
