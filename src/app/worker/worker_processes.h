// The processes of the worker: what starts each of its generations, signals it, hears from it and waits for its end.
// Decides nothing; every number of a generation comes from the one who asks for it.
//
// A generation is a process group: its leader, and whatever the leader starts without leaving the group. It has exited
// when the leader has, and is gone when nobody of the group is left.
//
// Every orphan below us becomes our child (a subreaper does what PID 1 does anyway). So a group's end is seen when its
// last process is waited for, and a descendant that has left the group does not outlive the task: end_all() ends it.
//
// With worker.socket = "auto", a worker that cannot use what it was given gets a second start, unless an earlier one
// has served. For example, `python3 -m http.server {port}` exits because shoal listens on that port. It is then started
// again with the port reserved, as the same generation, and the handler does not hear of the first exit.
// Gitea also needs a second start. It takes LISTEN_FDS to mean that an older Gitea has started it, and sends its parent
// SIGTERM.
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
#include "app/worker/port_finder.h"
#include "app/worker/port_watch.h"
#include "app/worker/ready_probe.h"
#include "app/worker/service_socket.h"
#include "app/worker/stop_watch.h"
#include "app/worker/worker.h"
#include "app/worker/worker_output.h"
#include "config/config.h"
#include "reactor/loop.h"
#include "reactor/process/left_behind.h"
#include "reactor/process/process.h"
#include "reactor/process/reaper.h"
#include "reactor/process/terminal.h"
#include "task/worker_env.h"

namespace shoal::app {

class WorkerProcesses final : public Worker, private PortFinderHandler {
 public:
  /// At once: one that serves, one that comes or goes, and some that nothing can end.
  static constexpr std::size_t kGenerationsMax = 6;

  /// To be made before the first child of the process.
  WorkerProcesses(reactor::Loop& loop, const config::Config& config, ProcessLog& log, Rng rng, WorkerHandler& handler);

  /// The notify socket.
  [[nodiscard]] Result<void> open() override;
  void set_launch(const config::Worker& launch) override { launch_ = launch; }
  /// The worker gets its listeners, where they are passed, as descriptors 3, 4, ... Command line and environment are
  /// made anew each time. One at a time is watched: the last that was started.
  void start(std::uint32_t generation, ServicePorts& ports, IpAddress advertised, bool own_port) override;
  void stop_watching() override;
  [[nodiscard]] std::uint32_t accepts(std::uint32_t generation) const override;
  [[nodiscard]] std::uint32_t taken_by_others() const override { return probes_.front()->taken_by_others(); }
  [[nodiscard]] const status::WorkerTrouble& trouble() const override { return probes_.front()->trouble(); }
  /// Why its ready check last failed, where that is a command or on another port.
  [[nodiscard]] std::string_view why_not_ready() const override { return probes_.front()->check_failure(); }
  [[nodiscard]] CheckContext& checks() override { return checks_; }
  [[nodiscard]] CheckContext& new_checks() override { return new_checks_; }
  [[nodiscard]] admin::LastOutput last_output() override { return output_.last_output(); }
  [[nodiscard]] std::vector<pid_t> processes_of(std::uint32_t generation) const override;
  [[nodiscard]] bool any_runs() const override;
  [[nodiscard]] std::string_view left_behind() const override { return left_behind_; }
  void fill_status(Instant now, std::uint32_t serving, bool is_ready, admin::TaskStatus& out) const override;
  void signal(std::uint32_t generation, int signal, bool whole_group) override;
  [[nodiscard]] bool handles(std::uint32_t generation, int signal) const override;
  std::uint32_t reset_queued() override;
  void follow(std::uint32_t generation) override;
  /// See StopWatch and PortWatch.
  [[nodiscard]] std::uint32_t stopped_services() const override {
    return stop_watch_.stopped_services() | (is_withheld() ? 1U : 0U);
  }
  [[nodiscard]] std::string_view why_stopped() const override {
    return is_withheld() ? port_watch_.doubt().seen : kWorkerStopped;
  }
  [[nodiscard]] std::string_view fix_for_stopped() const override {
    return is_withheld() ? port_watch_.doubt().fix : std::string_view("resume it; the task's log names the process");
  }
  [[nodiscard]] bool takes_sigterm_from(pid_t sender) override;
  void suspect_stop() override { stop_watch_.suspect(); }
  void resume() override;
  void end_all() override;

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
    bool has_signaled_parent = false;
    std::string directory{};
    std::vector<std::string> variables{};
    std::vector<std::string> inherited{};
  };
  /// A SecondStart belongs to the generation that was started last.
  struct SecondStart {
    enum class Plan : std::uint8_t { kRuledOut, kPossible, kDecided };
    Plan plan = Plan::kRuledOut;
    status::SecondStartCause cause = status::SecondStartCause::kNone;
    std::optional<reactor::ExitStatus> first_exit{};  // This exit is held back until the process group is empty.
    /// If the second run also exits before it is ready, this status takes the place of its own.
    std::optional<reactor::ExitStatus> exit_to_report{};
  };

  // PortFinderHandler
  void on_candidates(const task::PortScan& found) override;
  void on_port_found(const ServiceSocket& socket) override;
  void on_port_trouble(const status::WorkerTrouble& trouble) override { probes_.front()->explain(trouble); }
  void on_offer_misused() override;

  /// Returns 0 if the process runs. Otherwise it logs why not, and returns the exit code.
  [[nodiscard]] int spawn(std::uint32_t generation);
  void report_no_start(const status::WorkerTrouble& trouble, int exit_code);
  void watch(std::uint32_t generation);
  [[nodiscard]] bool wants_second_start(const Generation& generation, const reactor::ExitStatus& status);
  void look_for_dropped_socket();
  void stop_for_second_start(status::SecondStartCause cause);
  [[nodiscard]] bool has_signaled_launcher(const Generation& generation, const reactor::ExitStatus& status);
  [[nodiscard]] bool start_again();
  void watch_port(const Generation& generation);
  [[nodiscard]] bool is_withheld() const;
  [[nodiscard]] bool move_to_better_port(std::uint32_t generation, const ServiceSocket& socket);
  [[nodiscard]] std::vector<admin::Guess> guesses() const;
  void on_gone(std::uint32_t generation);
  [[nodiscard]] bool is_shared(std::size_t service, const ServiceSocket& socket) const;
  [[nodiscard]] std::string unused_notify_socket();

  void on_leader_or_orphan_exit(pid_t pid, const reactor::ExitStatus& status);
  void on_accepts(std::size_t service, task::ReadyBy by);
  void tell_if_ready();
  [[nodiscard]] std::uint32_t accepted_beside(std::uint32_t generation) const;
  /// `signal`: 0 when it goes on.
  void on_child_stopped(pid_t pid, int signal);
  [[nodiscard]] bool went_into_background(const Generation& generation, const reactor::ExitStatus& status);
  [[nodiscard]] std::vector<reactor::LeftBehind> left_behind_by(const Generation& generation) const;
  /// Tells of every group that is empty by now.
  void look_for_gone();
  [[nodiscard]] reactor::SpawnOptions spawn_options(const GenerationPorts& ports);
  Generation* find(std::uint32_t number);

  reactor::Loop& loop_;
  const config::Config& config_;
  config::Worker launch_;  // See Worker::set_launch.
  Log& log_;
  WorkerHandler& handler_;
  reactor::Reaper reaper_;
  ServicePorts* ports_ = nullptr;  // The first start sets it.
  CheckContext checks_;
  CheckContext new_checks_;
  std::vector<std::unique_ptr<ReadyProbe>> probes_;  // One for each service.
  std::optional<task::ReadyBy> ready_by_;            // Of the first service, of the generation that is watched.
  PortFinder finder_;
  std::vector<ServiceSocket> probed_;  // The watched generation is probed at these sockets.
  SecondStart second_start_;
  status::SecondStartCause last_second_start_ = status::SecondStartCause::kNone;
  PortWatch port_watch_;
  StopWatch stop_watch_;
  WorkerOutput output_;
  reactor::Timer group_timer_;
  reactor::Timer socket_timer_;
  reactor::TerminalModes terminal_modes_;
  std::vector<Generation> generations_;
  std::string left_behind_;
  std::uint32_t watched_ = 0;
};

}  // namespace shoal::app
