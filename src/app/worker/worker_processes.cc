#include "app/worker/worker_processes.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>

#include "config/placeholders.h"
#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

// The end of a group is seen when its last process is waited for. The look in between is for one whose process group
// has been taken on by somebody who is no descendant of ours.
constexpr Duration kLookAtGroups = 100ms;
constexpr Duration kEndAllMost = 500ms;
// Some servers that go into the background wait until they serve before the process that was started ends.
constexpr Duration kLaunchedAfter = 5s;

bool group_is_empty(pid_t group) {
  const auto there = reactor::signal_group(group, 0);
  return !there.ok() && there.error().code == ESRCH;
}

}  // namespace

WorkerProcesses::WorkerProcesses(reactor::Loop& loop, const config::Config& config, ProcessLog& log, Rng rng,
                                 WorkerHandler& handler)
    : loop_(loop),
      config_(config),
      log_(log.log()),
      handler_(handler),
      reaper_(
          loop, [this](pid_t pid, const reactor::ExitStatus& status) { on_leader_or_orphan_exit(pid, status); },
          [this](pid_t pid, int signal) { on_child_stopped(pid, signal); }),
      stop_watch_(loop, log_, config.task.services.size(), [this] { handler_.on_stopped_or_continued(); }),
      output_(loop, config.worker.log, log, kGenerationsMax),
      group_timer_(loop, [this] { look_for_gone(); }) {
  for (std::size_t i = 0; i < config.task.services.size(); ++i) {
    probes_.push_back(std::make_unique<ReadyProbe>(
        loop, config, log_, rng.fork(), i, checks_, [this, i](task::ReadyBy by) { on_accepts(i, by); },
        [this, i] { handler_.on_service(watched_, i, false); }));
  }
}

Result<void> WorkerProcesses::open() {
  if (const auto adopted = reactor::become_subreaper(); !adopted.ok()) {
    log_.warn("processes that leave the worker's group may outlive this task",
              {{"reason", std::string_view(adopted.error().message)}});
  }
  if (config_.worker.terminal) {
    terminal_modes_.remember();
    // Ctrl-Z would stop us and leave the worker reading beside the shell.
    reactor::ignore_signals({SIGTSTP});
  }
  const auto opened = probes_.front()->open();
  if (!opened.ok()) return Error{opened.error().code, "cannot open a notify socket: " + opened.error().message};
  return {};
}

reactor::SpawnOptions WorkerProcesses::spawn_options(std::span<ServiceSocket> services, IpAddress advertised) {
  const AddressText addr = to_text(advertised);
  reactor::SpawnOptions options;
  task::WorkerSurroundings around = checks_.describe(config_.task, services, advertised);
  for (const ServiceSocket& service : services) {
    if (service.is_passed()) options.pass_fds.push_back(service.listener());
  }
  const config::PlaceholderValues values{addr.view(), checks_.services};
  around.notify_socket = probes_.front()->new_notify_socket();
  for (const std::string& word : config_.worker.command) {
    options.argv.push_back(config::fill_placeholders(word, values));
  }
  around.socket_is_passed = services.front().is_passed();
  around.output_is_read = config_.worker.log == config::WorkerLog::kWrap;
  options.env = task::worker_environment(around);
  options.own_session = config_.worker.terminal && reactor::in_foreground_of_terminal();
  return options;
}

void WorkerProcesses::start(std::uint32_t generation, std::span<ServiceSocket> services, IpAddress advertised) {
  reactor::SpawnOptions options = spawn_options(services, advertised);
  const WorkerOutput::Ends output = output_.open();
  options.stdout_fd = output.out.get();
  options.stderr_fd = output.err.get();
  for (ServiceSocket& service : services) service.before_worker();
  const auto spawned = reactor::spawn(options);
  if (!spawned.ok()) {
    const int code = reactor::exec_exit_code(spawned.error());
    log_.error(
        reactor::is_resource_error(spawned.error()) ? "the worker cannot be started"
                                                    : "the worker cannot be started; is worker.command right?",
        {{"command", options.argv[0]}, {"reason", std::string_view(spawned.error().message)}, {"exit_code", code}});
    return handler_.on_worker_not_started(generation, code);
  }
  // The oldest is one that SIGKILL did not end.
  if (generations_.full()) generations_.erase(0);
  generations_.push_back({.number = generation, .pid = spawned.value(), .since = loop_.now()});
  find(generation)->mark.assign_cut(probes_.front()->mark());
  watched_ = generation;
  output_.started(spawned.value());
  log_.info("worker started", {{"pid", spawned.value()}, {"generation", generation}, {"command", options.argv[0]}});
  handler_.on_worker_started(generation, spawned.value());
  ready_by_.reset();
  const std::string mark = generations_.size() > 1 ? probes_.front()->mark() : std::string();
  for (std::size_t i = 0; i < services.size() && watched_ == generation; ++i) {
    probes_[i]->worker_started(spawned.value(), services[i].listener(), services[i].bound(), advertised, mark);
    stop_watch_.aim(i, services[i].bound(), advertised);
  }
}

void WorkerProcesses::stop_watching() {
  for (const auto& probe : probes_) probe->stop();
}

void WorkerProcesses::signal(std::uint32_t generation, int signal, bool whole_group) {
  const Generation* const found = find(generation);
  if (found == nullptr) return;
  if (signal == SIGKILL && found->in_background) {
    for (const reactor::LeftBehind& one : left_behind_by(*found)) {
      static_cast<void>(reactor::signal_process(one.pid, SIGKILL));
    }
  }
  // It may have died meanwhile; a leader that has been waited for may have lent its number to somebody else.
  if (whole_group) {
    static_cast<void>(reactor::signal_group(found->pid, signal));
  } else if (!found->exited) {
    static_cast<void>(reactor::signal_process(found->pid, signal));
  }
  // A process that stands still takes no signal but SIGKILL.
  if (signal != config_.worker.stop_signal && !found->wants_terminal) return;
  static_cast<void>(reactor::signal_group(found->pid, SIGCONT));
  if (found->pid == stop_watch_.leader()) stop_watch_.resume();
}

void WorkerProcesses::follow(std::uint32_t generation) {
  const Generation* const found = find(generation);
  if (found == nullptr || found->exited) return stop_watch_.follow({}, 0);
  checks_.serving = found->pid;
  const bool is_new = found->pid != stop_watch_.leader();
  stop_watch_.follow({found->pid, is_new ? std::string(found->mark.view()) : std::string()}, found->accepts);
}

void WorkerProcesses::resume() {
  if (stop_watch_.leader() == 0) return;
  static_cast<void>(reactor::signal_group(stop_watch_.leader(), SIGCONT));
  stop_watch_.resume();
}

bool WorkerProcesses::any_runs() const {
  return std::any_of(generations_.begin(), generations_.end(), [](const Generation& g) { return !g.exited; });
}

void WorkerProcesses::fill_status(Instant now, std::uint32_t serving, bool is_ready, admin::TaskStatus& out) const {
  for (const Generation& generation : generations_) {
    if (generation.exited) continue;
    const bool is_serving = generation.number == serving;
    const bool is_stopped = generation.pid == stop_watch_.leader() && (stopped_services() & 1U) != 0;
    const std::string_view state = is_stopped                    ? "stopped"
                                   : is_serving                  ? (is_ready ? "serving" : "running")
                                   : generation.number > serving ? "starting"
                                                                 : "ending";
    out.workers.push_back({generation.pid, generation.number, std::string(state), to_ms(now - generation.since)});
  }
}

void WorkerProcesses::end_all() {
  if (!reactor::end_all_children(kEndAllMost)) log_.warn("some process below this task has survived SIGKILL");
  output_.finish();
  terminal_modes_.restore();
}

void WorkerProcesses::on_accepts(std::size_t service, task::ReadyBy by) {
  Generation* const watched = find(watched_);
  if (watched == nullptr) return;
  watched->accepts |= 1U << service;
  if (service == 0) ready_by_ = by;
  if (watched->ready_at != kNever) return handler_.on_service(watched_, service, true);
  tell_if_ready();
}

/// The first service makes the worker ready. Of a generation beside another one it takes all that the other one serves:
/// whoever comes next finds the new one alone.
void WorkerProcesses::tell_if_ready() {
  Generation* const watched = find(watched_);
  if (watched == nullptr || watched->ready_at != kNever || !ready_by_) return;
  const std::uint32_t needed = accepted_beside(watched_);
  if ((watched->accepts & needed) != needed) return;
  watched->ready_at = loop_.now();
  handler_.on_worker_ready(watched_, *ready_by_);
}

std::uint32_t WorkerProcesses::accepted_beside(std::uint32_t generation) const {
  std::uint32_t services = 0;
  for (const Generation& other : generations_) {
    if (other.number != generation && !other.exited) services |= other.accepts;
  }
  return services;
}

std::vector<pid_t> WorkerProcesses::processes_of(std::uint32_t generation) const {
  for (const Generation& one : generations_) {
    if (one.number == generation && !one.exited) return reactor::family_of(one.pid, probes_.front()->mark());
  }
  return {};
}

std::uint32_t WorkerProcesses::accepts(std::uint32_t generation) const {
  for (const Generation& one : generations_) {
    if (one.number == generation) return one.accepts;
  }
  return 0;
}

void WorkerProcesses::on_leader_or_orphan_exit(pid_t pid, const reactor::ExitStatus& status) {
  auto* const found = std::find_if(generations_.begin(), generations_.end(),
                                   [&](const Generation& g) { return g.pid == pid && !g.exited; });
  if (found != generations_.end()) {
    found->exited = true;
    found->in_background = went_into_background(*found, status);
    const std::uint32_t number = found->number;
    const bool in_background = found->in_background;
    for (const auto& probe : probes_) {
      if (number == watched_) probe->worker_ended(!status.by_signal() && !in_background);
    }
    handler_.on_worker_exit(number, status, in_background);
    tell_if_ready();  // Where it was waited for until it took what this one served.
  }
  look_for_gone();  // Any orphan may have been the last of a group.
}

void WorkerProcesses::on_child_stopped(pid_t pid, int signal) {
  auto* const found =
      std::find_if(generations_.begin(), generations_.end(), [&](const Generation& g) { return g.pid == pid; });
  const bool at_terminal = found != generations_.end() && (signal == SIGTTIN || signal == SIGTTOU);
  stop_watch_.on_child_changed(at_terminal && pid == stop_watch_.leader());
  if (found == generations_.end() || std::exchange(found->wants_terminal, at_terminal) || !at_terminal) return;
  log_.warn(config_.worker.terminal
                ? "the worker wants the terminal and stands still: worker.terminal needs a shoal in the terminal's "
                  "foreground (no & behind the command)"
                : "the worker wants the terminal and stands still, since the kernel stops whoever does so in the "
                  "background; set worker.terminal = true (Ctrl-C still drains), or start shoal with </dev/null",
            {{"pid", pid}, {"signal", signal}, {"reason", "stopped by SIGTTIN or SIGTTOU"}});
}

bool WorkerProcesses::went_into_background(const Generation& generation, const reactor::ExitStatus& status) {
  const bool at_launch = generation.ready_at == kNever || loop_.now() - generation.ready_at < kLaunchedAfter;
  if (status.shell_code() != 0 || !at_launch) return false;
  const auto left = left_behind_by(generation);
  if (!left.empty()) left_behind_ = left[0].name;
  return !left.empty();
}

std::vector<reactor::LeftBehind> WorkerProcesses::left_behind_by(const Generation& generation) const {
  auto left = reactor::left_behind_by(generation.pid, generations_.size() == 1 && generation.number == 1);
  std::erase_if(left, [this](const reactor::LeftBehind& one) { return checks_.owns(one.pid); });
  return left;
}

void WorkerProcesses::look_for_gone() {
  std::array<std::uint32_t, kGenerationsMax> gone;
  std::size_t count = 0;
  for (std::size_t i = 0; i < generations_.size();) {
    if (generations_[i].exited && group_is_empty(generations_[i].pid)) {
      gone[count++] = generations_[i].number;
      generations_.erase(i);
    } else {
      ++i;
    }
  }
  const bool waiting =
      std::any_of(generations_.begin(), generations_.end(), [](const Generation& g) { return g.exited; });
  group_timer_.at(waiting ? loop_.now() + kLookAtGroups : kNever);
  for (std::size_t i = 0; i < count; ++i) handler_.on_worker_gone(gone[i]);
}

WorkerProcesses::Generation* WorkerProcesses::find(std::uint32_t number) {
  for (Generation& generation : generations_) {
    if (generation.number == number) return &generation;
  }
  return nullptr;
}

}  // namespace shoal::app
