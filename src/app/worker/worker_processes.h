// The processes of the worker: what starts each of its generations, signals it, hears from it and waits for its end.
// Decides nothing; every number of a generation comes from the one who asks for it.
//
// A generation is a process group: its leader, and whatever the leader starts without leaving the group. It has exited
// when the leader has, and is gone when nobody of the group is left.
//
// Every orphan below us becomes our child (a subreaper does what PID 1 does anyway). So a group's end is seen when its
// last process is waited for, and a descendant that has left the group does not outlive the task: end_all() ends it.
#pragma once

#include <sys/types.h>

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "admin/status.h"
#include "app/worker/ready_probe.h"
#include "app/worker/service_socket.h"
#include "app/worker/stop_watch.h"
#include "app/worker/worker_output.h"
#include "config/config.h"
#include "reactor/left_behind.h"
#include "reactor/loop.h"
#include "reactor/process.h"
#include "reactor/reaper.h"
#include "reactor/terminal.h"
#include "task/worker_env.h"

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
  /// After it was ready: somebody accepts at this service too, or nobody has for some seconds.
  virtual void on_service(std::uint32_t generation, std::size_t service, bool accepts) = 0;
  /// `in_background`: what was started has ended with 0 as soon as its server was there, or before, and that runs on.
  virtual void on_worker_exit(std::uint32_t generation, const reactor::ExitStatus& status, bool in_background) = 0;
  /// WorkerProcesses::stopped_services has changed.
  virtual void on_stopped_or_continued() = 0;
  /// After its exit, often at once.
  virtual void on_worker_gone(std::uint32_t generation) = 0;
};

class WorkerProcesses {
 public:
  /// At once: one that serves, one that comes or goes, and some that nothing can end.
  static constexpr std::size_t kGenerationsMax = 6;

  /// To be made before the first child of the process.
  WorkerProcesses(reactor::Loop& loop, const config::Config& config, ProcessLog& log, Rng rng, WorkerHandler& handler);

  /// The notify socket. The error is finished for the log.
  [[nodiscard]] Result<void> open();

  /// Starts the worker with its listeners, where they are passed, as descriptors 3, 4, ... and watches until it is
  /// ready. Command line and environment are made anew each time. One at a time is watched: the last that was started.
  /// `services`: as config::Task has them.
  void start(std::uint32_t generation, std::span<ServiceSocket> services, IpAddress advertised);
  /// Nothing more is asked or told about readiness.
  void stop_watching();
  /// A bit for each service at which somebody of this generation was seen to accept.
  [[nodiscard]] std::uint32_t accepts(std::uint32_t generation) const;
  /// Connections of ours that should have shown that the last generation accepts, and that another one accepted.
  [[nodiscard]] std::uint32_t taken_by_others() const { return probes_.front()->taken_by_others(); }
  /// Why the last generation is not ready, as far as it was looked for.
  [[nodiscard]] const WorkerTrouble& trouble() const { return probes_.front()->trouble(); }
  /// Why its ready check last failed, where that is a command or on another port; else empty.
  [[nodiscard]] std::string_view ready_check_failure() const { return probes_.front()->check_failure(); }
  [[nodiscard]] CheckContext& checks() { return checks_; }
  /// Its leader and what that has started; none where it has exited. For the generation that was started last.
  [[nodiscard]] std::vector<pid_t> processes_of(std::uint32_t generation) const;
  /// The leader of some generation runs.
  [[nodiscard]] bool any_runs() const;
  /// What runs on of the last worker that went into the background.
  [[nodiscard]] std::string_view left_behind() const { return left_behind_; }
  /// The workers of `out`. `serving` is the supervisor's generation.
  void fill_status(Instant now, std::uint32_t serving, bool is_ready, admin::TaskStatus& out) const;
  /// Nothing happens where it is gone. `whole_group`: not the leader alone.
  void signal(std::uint32_t generation, int signal, bool whole_group);

  /// The generation that serves, or is to: it is watched for being stopped (SIGSTOP and the like).
  void follow(std::uint32_t generation);
  /// Of that generation: see StopWatch.
  [[nodiscard]] std::uint32_t stopped_services() const { return stop_watch_.stopped_services(); }
  void suspect_stop() { stop_watch_.suspect(); }
  /// SIGCONT to that generation, in case it is stopped: requests in flight are about to be waited for.
  void resume();

  /// For the way out: SIGKILL to everybody below us, a wait for their ends, and their last words.
  void end_all();

 private:
  struct Generation {
    std::uint32_t number = 0;
    pid_t pid = 0;            // The leader's, and the number of the group.
    FixedString<128> mark{};  // See WorkerFamily.
    bool exited = false;
    Instant since{};
    Instant ready_at = kNever;
    bool in_background = false;
    bool wants_terminal = false;  // And the kernel has stopped it for that.
    std::uint32_t accepts = 0;    // A bit for each service.
  };

  void on_child_exit(pid_t pid, const reactor::ExitStatus& status);
  void on_accepts(std::size_t service, task::ReadyBy by);
  void tell_if_ready();
  [[nodiscard]] std::uint32_t accepted_beside(std::uint32_t generation) const;
  /// `signal`: 0 when it goes on.
  void on_child_stopped(pid_t pid, int signal);
  [[nodiscard]] bool went_into_background(const Generation& generation, const reactor::ExitStatus& status);
  [[nodiscard]] std::vector<reactor::LeftBehind> left_behind_by(const Generation& generation) const;
  /// Tells of every group that is empty by now.
  void look_for_gone();
  [[nodiscard]] reactor::SpawnOptions spawn_options(std::span<ServiceSocket> services, IpAddress advertised);
  Generation* find(std::uint32_t number);

  reactor::Loop& loop_;
  const config::Config& config_;
  Log& log_;
  WorkerHandler& handler_;
  reactor::Reaper reaper_;
  CheckContext checks_;
  std::vector<std::unique_ptr<ReadyProbe>> probes_;  // One for each service.
  std::optional<task::ReadyBy> ready_by_;            // Of the first service, of the generation that is watched.
  StopWatch stop_watch_;
  WorkerOutput output_;
  reactor::Timer group_timer_;
  reactor::TerminalModes terminal_modes_;
  InlineVector<Generation, kGenerationsMax> generations_;
  std::string left_behind_;
  std::uint32_t watched_ = 0;
};

}  // namespace shoal::app
