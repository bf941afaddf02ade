// The worker from its first start to the task's exit: a table of states by events (supervisor_table.cc), so that
// nothing that can happen in some state has been forgotten there. The other generation of a renewal has a file of its
// own (renewal.h).
//
//   state          means
//   Idle           `start` has not been called
//   Spawning       a worker is being started
//   Starting       it runs and is not ready
//   Ready          it serves and is announced
//   Unhealthy      it runs and serves, and is said to be unready
//   Changing       a renewal's new generation is ready: the task is said to be unready, so that HAProxy sends no more
//                  to the old one, which then is told to stop
//   Ending         it has crashed, was not ready in time, or is to be replaced; a new one follows when nobody of its
//                  process group is left
//   BackingOff     there is none; a new one follows
//   Draining       departing: the worker still serves, sidecars take it out of rotation
//   LeavingFirst   some sidecar cannot say `drained`: the leave goes out, the worker serves on until it has no
//                  connection any more or the drain's share is over
//   Stopping       the stop signal is sent, our copy of the listener closed, the leave is under way
//   Killing        SIGKILL is sent
//   Leaving        the worker is gone, the leave is under way
//   Done           Exit has been asked for
//
// The worker's end. With `restart` it is started anew on the same listener, where clients wait meanwhile: at once, then
// after 1 s doubling to 30 s with jitter, from the beginning when it was ready for a minute. It is withdrawn at once,
// or after `backlog_wait` unless the new worker is ready by then, and announced again when that is ready. A worker that
// is not ready in time gets the stop signal, and counts as crashed. Without `restart` its end is the task's, unless a
// renewal's new generation can take over. What the first worker's start finds wrong with the program (126, 127) always
// ends the task.
//
// A renewal's change. Both generations accept on one listener, but a connection that HAProxy keeps belongs to the old
// one, and a request that goes out on it while the old one closes it is lost. So the task steps aside first: it says
// `unready`, which a pool that has nobody else does not act on (haproxy.removal_floor). Once it is out of rotation it
// withdraws. Where it is not within aside_most, a gap between the old generation's requests is waited for meanwhile.
// The change is made when the drain (drain.h) says so, or its share of a stop's budget is over, as for a worker that is
// replaced. The task returns shortly after the old generation has ended, at most kReturnMost after the change.
//
// A renewal on a new port needs no such change: the task stays Ready and announces the other port. A stop-first renewal
// goes through Ending, and its workers are restarted whatever `restart` says until one has proved good (renewer.h).
//
// An attached server has no process here. SpawnWorker asks only that it be watched, on_worker_paused says that it has
// gone away, and a stop ends with the drain and the leave.
//
// When a leader has exited, what is left of its process group gets SIGKILL: at once when it has exited by itself, when
// the time is up in a stop.
//
// One budget for the whole stop, counted from its cause (a signal, the worker's death, ready_timeout): the smaller of
// drain_timeout and stop_timeout - 2 s. With the defaults, 28 s:
//
//   0 s        depart                               share of the drain: 60 %, or all but 8 s if that is more
//   <= 20 s    leave, stop signal, listener closed  (the leave first where a sidecar cannot say `drained`)
//   25 s       SIGKILL                              3 s before the end, or 20 % of the budget where that is smaller
//   28 s       exit, come what may
//
// Each phase ends as soon as its work is done. A second stop request, or a fast one, leaves out what remains of the
// drain. A machine that stood still past these times gets them in order all the same, a second later each.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "base/backoff.h"
#include "base/rng.h"
#include "base/time.h"
#include "task/drain.h"
#include "task/renewal.h"
#include "task/supervisor_effects.h"

namespace shoal::task {

/// The parts of a stop's budget, all counted from its begin. Each is at most the next.
struct StopBudget {
  Duration drain_share{};
  Duration kill_at{};
  Duration total{};
};
/// Never under half a second in all, however small the settings.
[[nodiscard]] StopBudget stop_budget(Duration drain_timeout, Duration stop_timeout);

/// Whether a worker that has ended by itself is started anew.
enum class Restart : std::uint8_t {
  kNever,      // The task ends with it.
  kOnFailure,  // Unless it exited with 0.
  kAlways,
  kOnceReady,  // This is kNever until a worker has been ready, and kOnFailure from then on.
};

class Supervisor final {
 public:
  struct Options {
    Duration drain_timeout = 30s;
    Duration stop_timeout = 30s;   // What the platform gives between SIGTERM and its SIGKILL.
    Duration ready_timeout = 60s;  // 0 = none.
    Duration leave_timeout = 2s;
    std::int32_t stop_signal = kSigTerm;
    bool signals_leader_only = false;  // The stop and forwarded signals; SIGKILL always goes to the whole group.
    Restart restart = Restart::kNever;
    Duration backlog_wait{};   // How long a crashed worker stays announced.
    Duration aside_most = 1s;  // For all who send requests to hear that a renewal's change is about to be made.
    bool is_attached = false;  // The server is not ours: it is never started, signalled or waited for.
  };
  enum class State : std::uint8_t {
    kIdle,
    kSpawning,
    kStarting,
    kReady,
    kUnhealthy,
    kChanging,
    kEnding,
    kBackingOff,
    kDraining,
    kLeavingFirst,
    kStopping,
    kKilling,
    kLeaving,
    kDone,
    kCount
  };
  enum class Event : std::uint8_t {
    kStart,
    kWorkerStarted,
    kWorkerNotStarted,
    kWorkerReady,
    kWorkerExited,
    kWorkerGone,  // Nobody of its group is left.
    kOtherGone,   // The renewal's: it went, or failed and is gone.
    kNewReady,    // The renewal's.
    kAside,       // Every sidecar that is here has us out of rotation.
    kUnhealthy,
    kHealthy,
    kReplace,
    kRenew,
    kStop,
    kStopFast,
    kDrained,             // Every sidecar that is here said so, or there is none to ask.
    kDrainedUnconfirmed,  // Nothing left to wait for, but a sidecar that is here never said so.
    kLeft,
    kForwardSignal,
    kReadyTimeout,  // From here on: deadlines.
    kBackoffOver,
    kBacklogWaitOver,
    kAsideOver,
    kReturnDue,  // After a change, although the old generation has not ended yet.
    kDrainShareUsed,
    kHeadStartOver,  // The leave's second before the stop signal.
    kLeaveTimeout,
    kWorkerKillDue,  // In Ending.
    kKillDue,        // In a stop.
    kBudgetOver,
    kCount
  };

  Supervisor(const Options& options, Rng rng, Instant now);

  void start(Instant now, SupervisorOutbox& out);
  /// Ends the task without a worker, because worker.before has failed. REQUIRES: `start` has not been called.
  void cancel_start(Instant now, std::int32_t exit_code, SupervisorOutbox& out);
  /// While this is set, the worker is restarted whatever `restart` says. The task's exit would cancel a renewal.
  void set_always_restarts(bool is_on) { always_restarts_ = is_on; }
  /// Changes these two options. A worker that has started keeps its deadline.
  void set_start_rules(Duration ready_timeout, Restart restart) {
    options_.ready_timeout = ready_timeout;
    options_.restart = restart;
    renewal_.set_ready_timeout(ready_timeout);
  }
  /// Replaces the signal that stops a worker, also for a renewal's other generation.
  void set_stop_signal(std::int32_t signal) {
    options_.stop_signal = signal;
    renewal_.set_stop_signal(signal);
  }
  // Of any generation; one that was given up is ignored.
  /// After fork: the worker runs, or will say that it could not be executed.
  void on_worker_started(Instant now, std::uint32_t generation, SupervisorOutbox& out);
  /// `exit_code`: 126 not executable, 127 not found, 69 when not even fork worked. Before or after on_worker_started.
  void on_worker_failed(Instant now, std::uint32_t generation, std::int32_t exit_code, SupervisorOutbox& out);
  void on_worker_ready(Instant now, std::uint32_t generation, SupervisorOutbox& out);
  /// The leader of its group has exited.
  void on_worker_exit(Instant now, std::uint32_t generation, WorkerExit exit, SupervisorOutbox& out);
  /// Nobody of its group is left. After on_worker_exit.
  void on_worker_gone(Instant now, std::uint32_t generation, SupervisorOutbox& out);

  /// Health says that the ready worker should get no requests for now, or may again. It goes on running and serving
  /// what it gets: of a pool that is unhealthy as a whole the sidecars keep a part in rotation (haproxy.removal_floor).
  void on_unhealthy(Instant now, SupervisorOutbox& out);
  void on_healthy(Instant now, SupervisorOutbox& out);
  /// The other tasks' workers fail too, so the delay before a restart stops doubling.
  void on_shared_failure(Instant now, SupervisorOutbox& out);
  /// The ready worker is stopped (SIGSTOP) and serves nobody: withdrawn whatever the floor says, until on_healthy.
  void on_worker_paused(Instant now, SupervisorOutbox& out);
  /// Health wants another worker in its place: withdrawn, told to stop as soon as no request is in flight, killed when
  /// it takes too long, started anew by the same way as after a crash, whatever the restart policy says. Only a ready
  /// worker (an unhealthy one is); while a renewal is under way, that is the new start.
  void restart_worker(Instant now, SupervisorOutbox& out);
  /// SIGHUP: a new generation beside the one that serves, which it replaces when it is ready. Where none serves: as
  /// soon as one does, or at once where one is waited for. While one is under way it is remembered, once.
  void renew(Instant now, SupervisorOutbox& out);

  // The steps that a Renewer takes. The newcomer is a generation that has started beside the serving one. The former
  // generation has served at another port, and has not been told to stop.
  /// Drains and stops the worker, and then starts the next one. REQUIRES: can_renew().
  void renew_stop_first(Instant now, SupervisorOutbox& out);
  /// Ends the worker that is starting, and then starts the next one. REQUIRES: is_retrying().
  void start_over(Instant now, SupervisorOutbox& out);
  /// The newcomer is ready, so ready_timeout does not apply to it any more.
  void keep_newcomer_waiting() { renewal_.on_ready(); }
  /// Announces the ready newcomer. The former generation takes over again if it exits before `retire_former`.
  void move_to_newcomer(Instant now, SupervisorOutbox& out);
  /// Gives the former generation the time of a drain for its requests. REQUIRES: has_fallback().
  void retire_former(Instant now, SupervisorOutbox& out);
  /// Starts the time of the former generation's drain again.
  void keep_former(Instant now) { renewal_.prolong(now); }
  void stop_former(Instant now, SupervisorOutbox& out);
  /// Ends the new generation, if the old one can still serve.
  void give_up_renewal(Instant now, Note::Kind why, SupervisorOutbox& out);
  /// The serving worker has exited, and the newcomer takes over at once.
  void on_exit_beside_ready_newcomer(Instant now, WorkerExit exit, SupervisorOutbox& out);
  [[nodiscard]] bool can_renew() const;
  /// Returns true if a worker is starting, and none has proved good since a stop-first renewal.
  [[nodiscard]] bool is_retrying() const { return state_ == State::kStarting && worker_.sequel == Sequel::kRetry; }
  [[nodiscard]] std::uint32_t next_generation() const { return last_generation_ + 1; }
  [[nodiscard]] std::uint32_t newcomer() const { return renewal_.is_coming() ? renewal_.generation() : 0; }
  [[nodiscard]] std::uint32_t former() const { return renewal_.is_former() ? renewal_.generation() : 0; }
  [[nodiscard]] bool has_fallback() const {
    return has_ready_worker() && renewal_.state() == Renewal::State::kStandingBy;
  }
  [[nodiscard]] bool is_former_retiring() const { return renewal_.state() == Renewal::State::kRetiring; }

  /// SIGTERM, SIGINT; `fast`: SIGQUIT.
  void on_stop_signal(Instant now, bool fast, SupervisorOutbox& out);
  /// An operator's command. Unlike a second signal, it does not hurry a stop that has begun.
  void request_stop(Instant now, SupervisorOutbox& out);
  /// From Drain::poll.
  void on_verdict(Instant now, Drain::Outcome verdict, SupervisorOutbox& out);
  /// SIGUSR1, SIGUSR2, SIGWINCH: passed on while there is a worker, to both generations.
  void on_forward_signal(Instant now, std::int32_t signal, SupervisorOutbox& out);
  void on_deadline(Instant now, SupervisorOutbox& out);

  /// For tests: every state has a cell for every event.
  [[nodiscard]] static bool table_is_complete();

  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] State state() const { return state_; }
  /// The worker is ready and healthy and announced, and no stop has begun.
  [[nodiscard]] bool is_serving() const { return state_ == State::kReady && said_ == Said::kReady; }
  /// It has become ready, healthy or not, and no stop has begun: what health watches.
  [[nodiscard]] bool has_ready_worker() const { return state_ >= State::kReady && state_ <= State::kChanging; }
  /// The generation that serves or is to serve next; 0 = none. Changes with a restart and a renewal.
  [[nodiscard]] std::uint32_t generation() const { return worker_.generation; }
  /// The generation that takes over when the present drain ends; 0 = none.
  [[nodiscard]] std::uint32_t successor() const { return state_ == State::kChanging ? renewal_.generation() : 0; }
  [[nodiscard]] bool is_stopping() const { return stop_began_ != kNever; }
  /// Returns when a stop's budget is used up. REQUIRES: is_stopping().
  [[nodiscard]] Instant stop_ends_at() const { return stop_began_ + budget_.total; }
  /// What the drain is to judge now.
  [[nodiscard]] Drain::Phase drain_phase() const;
  /// Returns when the present drain is cut short.
  [[nodiscard]] Instant drain_ends_at() const { return deadlines_[static_cast<std::size_t>(Timer::kDrainShare)]; }
  /// The task has withdrawn, and the worker that it has told to stop is still there.
  [[nodiscard]] bool awaits_old_workers_end() const;
  [[nodiscard]] std::uint32_t restarts() const { return restarts_; }
  /// Of workers that failed by themselves, and were to be restarted.
  [[nodiscard]] std::uint32_t crashes() const { return crashes_; }
  /// A new generation is on its way, or is to be.
  [[nodiscard]] bool is_renewing() const { return !is_stopping() && (renewal_wanted_ || renewal_.is_coming()); }

 private:
  using Action = void (Supervisor::*)(Instant now, SupervisorOutbox& out);
  static constexpr std::size_t kStates = static_cast<std::size_t>(State::kCount);
  static constexpr std::size_t kEvents = static_cast<std::size_t>(Event::kCount);
  using Row = std::array<Action, kEvents>;
  struct Table;  // supervisor_table.cc

  /// One slot for each deadline, in the order of the events of the same name.
  enum class Timer : std::uint8_t {
    kReady,
    kBackoff,
    kBacklogWait,
    kAside,
    kReturn,
    kDrainShare,
    kHeadStart,
    kLeave,
    kWorkerKill,
    kKill,
    kBudget,
    kCount
  };
  static constexpr std::size_t kTimers = static_cast<std::size_t>(Timer::kCount);
  static_assert(kTimers == kEvents - static_cast<std::size_t>(Event::kReadyTimeout), "one event for each timer");
  enum class Leave : std::uint8_t { kNotYet, kUnderWay, kOver };
  enum class Said : std::uint8_t { kNothing, kReady, kUnready, kWithdrawn };  // To the sidecars, before a stop.
  enum class Life : std::uint8_t { kNone, kSpawning, kRuns, kExited };        // kExited: its group is not gone yet.
  /// What follows the worker's end.
  enum class Sequel : std::uint8_t {
    kByPolicy,
    kRenewal,  // The next worker starts at once.
    kRetry,    // A stop-first renewal has started this worker, so its failure must not end the task.
  };

  void happen(Instant now, Event event, SupervisorOutbox& out);

  // The cells of the table.
  void ignore(Instant now, SupervisorOutbox& out);
  void unexpected(Instant now, SupervisorOutbox& out);
  // start
  void spawn_first(Instant now, SupervisorOutbox& out);
  void exit_unstarted(Instant now, SupervisorOutbox& out);
  void note_started(Instant now, SupervisorOutbox& out);
  void announce(Instant now, SupervisorOutbox& out);
  void give_up_starting(Instant now, SupervisorOutbox& out);
  // restart
  void lose_worker(Instant now, SupervisorOutbox& out);
  void not_started(Instant now, SupervisorOutbox& out);
  void spawn_again(Instant now, SupervisorOutbox& out);
  void withdraw_overdue(Instant now, SupervisorOutbox& out);
  void become_unhealthy(Instant now, SupervisorOutbox& out);
  void become_healthy(Instant now, SupervisorOutbox& out);
  void replace(Instant now, SupervisorOutbox& out);
  void tell_ending(Instant now, SupervisorOutbox& out);
  void cut_ending(Instant now, SupervisorOutbox& out);
  void ending_exited(Instant now, SupervisorOutbox& out);
  void kill_ending(Instant now, SupervisorOutbox& out);
  void back_off(Instant now, SupervisorOutbox& out);
  // renewal
  void remember_renewal(Instant now, SupervisorOutbox& out);
  void begin_renewal(Instant now, SupervisorOutbox& out);
  void begin_remembered(Instant now, SupervisorOutbox& out);
  void step_aside(Instant now, SupervisorOutbox& out);
  void wait_until_empty(Instant now, SupervisorOutbox& out);
  void remember_health(Instant now, SupervisorOutbox& out);
  void hand_over(Instant now, SupervisorOutbox& out);
  void cut_change(Instant now, SupervisorOutbox& out);
  void other_gone(Instant now, SupervisorOutbox& out);
  void return_to_ready(Instant now, SupervisorOutbox& out);
  void old_died_in_change(Instant now, SupervisorOutbox& out);
  // stop
  void begin_drain(Instant now, SupervisorOutbox& out);
  void stop_without_drain(Instant now, SupervisorOutbox& out);
  void stop_ending(Instant now, SupervisorOutbox& out);
  void stop_without_worker(Instant now, SupervisorOutbox& out);
  void drained(Instant now, SupervisorOutbox& out);
  void drained_unconfirmed(Instant now, SupervisorOutbox& out);
  void cut_drain(Instant now, SupervisorOutbox& out);
  void cut_drain_leave_first(Instant now, SupervisorOutbox& out);
  void send_stop_signal(Instant now, SupervisorOutbox& out);
  void stop_late_starter(Instant now, SupervisorOutbox& out);
  void kill_late_starter(Instant now, SupervisorOutbox& out);
  void kill(Instant now, SupervisorOutbox& out);
  void died_in_stop(Instant now, SupervisorOutbox& out);
  void stopped(Instant now, SupervisorOutbox& out);
  void gone_in_stop(Instant now, SupervisorOutbox& out);
  void not_started_in_stop(Instant now, SupervisorOutbox& out);
  void finish_or_leave(Instant now, SupervisorOutbox& out);
  void note_left(Instant now, SupervisorOutbox& out);
  void left_last(Instant now, SupervisorOutbox& out);
  void cut_leave(Instant now, SupervisorOutbox& out);
  void cut_leave_last(Instant now, SupervisorOutbox& out);
  void pass_signal_on(Instant now, SupervisorOutbox& out);
  void note_request(Instant now, SupervisorOutbox& out);
  void abandon(Instant now, SupervisorOutbox& out);

  // What the cells are made of.
  void spawn(Instant now, SupervisorOutbox& out);
  void withdraw(Instant now, SupervisorOutbox& out);
  void limit_drain(Instant now, Duration limit);
  void note_cut(Instant now, SupervisorOutbox& out);
  void say_ready(SupervisorOutbox& out);
  void change(Instant now, bool old_has_exited, SupervisorOutbox& out);
  void swap_generations(Instant now, SupervisorOutbox& out);
  void serve_with(Instant now, std::uint32_t generation);
  void end_unready_worker(Instant now, SupervisorOutbox& out);
  void end_worker_by_force(Instant now, SupervisorOutbox& out);
  void end_task_with_worker(Instant now, SupervisorOutbox& out);
  void begin_stop(Instant now);
  void begin_requested_stop(Instant now, SupervisorOutbox& out);
  void depart_at_once(SupervisorOutbox& out);
  void leave_first(Instant now, SupervisorOutbox& out);
  void start_leave(Instant now, SupervisorOutbox& out);
  void stop_serving(Instant now, SupervisorOutbox& out);
  void signal_worker(std::int32_t signal, SupervisorOutbox& out);
  void kill_group(SupervisorOutbox& out);
  void take_exit(Instant now, SupervisorOutbox& out);
  void explain_end_after_signal(Instant now, SupervisorOutbox& out);
  void worker_is_gone();
  void after_renewal(Instant now, bool was_there, SupervisorOutbox& out);
  void give_time_after_standstill(Instant now);
  void done(SupervisorOutbox& out);
  [[nodiscard]] bool is_restarted_after(WorkerExit exit) const;
  [[nodiscard]] Restart policy() const {
    if (options_.restart != Restart::kOnceReady) return options_.restart;
    return was_announced_ ? Restart::kOnFailure : Restart::kNever;
  }
  [[nodiscard]] bool retries_starts() const {
    return policy() != Restart::kNever || worker_.sequel == Sequel::kRetry || always_restarts_;
  }
  [[nodiscard]] Duration since_stop(Instant now) const { return now - (is_stopping() ? stop_began_ : started_); }
  [[nodiscard]] std::int32_t exit_code() const;
  [[nodiscard]] bool is_set(Timer t) const { return deadlines_[static_cast<std::size_t>(t)] != kNever; }
  Instant& deadline(Timer t) { return deadlines_[static_cast<std::size_t>(t)]; }
  void tick(Instant now, const SupervisorOutbox& out);

  Options options_;
  Rng rng_;
  Instant now_;
  State state_ = State::kIdle;
  std::array<Instant, kTimers> deadlines_{};
  Leave leave_ = Leave::kNotYet;
  Instant started_{};
  Instant stop_began_ = kNever;
  StopBudget budget_;
  struct {
    std::uint32_t generation = 0;  // 0 = none.
    Life life = Life::kNone;
    bool told = false;  // To stop.
    bool killed = false;
    Sequel sequel = Sequel::kByPolicy;
    Instant since{};  // Its start.
    Instant ready_at = kNever;
    Event health = Event::kHealthy;  // What health has said last: kHealthy, kUnhealthy or kReplace.
  } worker_;
  Renewal renewal_;
  bool renewal_wanted_ = false;
  bool always_restarts_ = false;
  Backoff backoff_;
  std::uint32_t restarts_in_a_row_ = 0;
  std::uint32_t last_generation_ = 0;
  std::uint32_t restarts_ = 0;
  std::uint32_t crashes_ = 0;
  bool has_run_ = false;  // Some worker could be executed.
  bool was_announced_ = false;
  Said said_ = Said::kNothing;
  Instant drain_began_ = kNever;  // kNever once its cut has been noted.
  bool listener_closed_ = false;
  struct {
    std::int32_t signal = 0;
    Instant at = kNever;
  } passed_on_;                   // The last to the worker.
  bool stop_requested_ = false;   // By a signal or an operator: then 143 is a success.
  std::int32_t own_code_ = -1;    // An exit code of our own that wins over the worker's status; -1 = none.
  std::int32_t worker_code_ = 0;  // 128+n for a signal n.
  // The input that is being handled, for the cells that need more than its kind.
  struct {
    WorkerExit exit;
    std::int32_t number = 0;  // Exit code or signal.
    Event event = Event::kStart;
  } input_;
};

[[nodiscard]] constexpr std::size_t index_of(Supervisor::State s) { return static_cast<std::size_t>(s); }

}  // namespace shoal::task
