#include "app/worker/worker_processes.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>

#include "config/worker_socket.h"
#include "reactor/process/process_info.h"
#include "reactor/process/worker_sockets.h"

namespace shoal::app {
namespace {

// The end of a group is seen when its last process is waited for. The look in between is for one whose process group
// has been taken on by somebody who is no descendant of ours.
constexpr Duration kLookAtGroups = 100ms;
constexpr Duration kEndAllMost = 500ms;
// Some servers that go into the background wait until they serve before the process that was started ends.
constexpr Duration kLaunchedAfter = 5s;
// A server that takes over from its parent signals it before it accepts connections, or a moment later. A SIGTERM that
// a worker sends after that is meant to stop the task.
constexpr Duration kSignalsParentWithin = 1s;
constexpr Duration kLookAtPassedSocket = 1s;
constexpr int kExitCannotRun = 126;

bool knows_its_port(const config::Config& config, const config::Worker& worker) {
  const auto is_chosen = [](const config::Service& service) { return service.listen.port != 0; };
  return config::tells_port_to_bind(worker) ||
         std::any_of(config.task.services.begin(), config.task.services.end(), is_chosen);
}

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
      finder_(loop, config, log_, *this),
      port_watch_(
          loop, config, log_,
          [this](std::uint32_t generation, const ServiceSocket& socket) {
            return move_to_better_port(generation, socket);
          },
          [this] { handler_.on_stopped_or_continued(); }),
      stop_watch_(loop, log_, config.task.services.size(), [this] { handler_.on_stopped_or_continued(); }),
      output_(loop, config.worker.log, log, kGenerationsMax),
      group_timer_(loop, [this] { look_for_gone(); }),
      socket_timer_(loop, [this] { look_for_dropped_socket(); }) {
  for (std::size_t i = 0; i < config.task.services.size(); ++i) {
    probes_.push_back(std::make_unique<ReadyProbe>(
        loop, config, log_, rng.fork(), i, new_checks_, [this, i](task::ReadyBy by) { on_accepts(i, by); },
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

/// The notify socket's name also marks a generation's processes. After some failed renewals, the turn would come round
/// to the serving generation's name.
std::string WorkerProcesses::unused_notify_socket() {
  ReadyProbe& probe = *probes_.front();
  const auto has_it = [&probe](const Generation& other) { return other.mark.view() == probe.mark(); };
  std::string name = probe.new_notify_socket();
  for (std::size_t i = 0; i < kGenerationsMax && std::any_of(generations_.begin(), generations_.end(), has_it); ++i) {
    name = probe.new_notify_socket();
  }
  return name;
}

reactor::SpawnOptions WorkerProcesses::spawn_options(const GenerationPorts& ports) {
  reactor::SpawnOptions options;
  task::WorkerSurroundings around = new_checks_.describe(config_, ports.given, new_checks_.advertised);
  for (const ServiceSocket& service : ports.given) {
    if (service.is_passed()) options.pass_fds.push_back(service.listener());
  }
  around.notify_socket = unused_notify_socket();
  options.argv = new_checks_.filled(launch_.command);
  around.socket_is_passed = ports.given.front().is_passed();
  if (ports.offered) {
    around.offered_port = ports.offered->bound().port;
  } else if (config_.task.services[0].has_bare_port && second_start_.plan == SecondStart::Plan::kPossible) {
    // A worker that reads PORT then fails to bind it and gets its second start, instead of using its default port.
    around.offered_port = config_.task.services[0].listen.port;
  }
  around.output_is_read = config_.worker.log == config::WorkerLog::kWrap;
  options.env = task::worker_environment(around);
  options.directory = around.directory;
  options.own_session = config_.worker.terminal && reactor::in_foreground_of_terminal();
  return options;
}

void WorkerProcesses::start(std::uint32_t generation, ServicePorts& ports, IpAddress advertised, bool own_port) {
  finder_.stop();
  ports_ = &ports;
  new_checks_.advertised = advertised;
  const Generation* const serving = find(ports.serving().generation);
  const bool overlaps = serving != nullptr && !serving->exited;
  const Result<void> prepared = ports.prepare(generation, launch_.command, overlaps, own_port);
  const bool is_untried = config::may_ignore_socket(config_) && ports.of(generation).is_untried;
  second_start_ = {is_untried ? SecondStart::Plan::kPossible : SecondStart::Plan::kRuledOut};
  if (!prepared.ok()) report_no_start({prepared.error().message, ""}, kExitCannotRun);
  if (const int code = prepared.ok() ? spawn(generation) : kExitCannotRun; code != 0) {
    ports.on_gone(generation);
    return handler_.on_worker_not_started(generation, code);
  }
  handler_.on_worker_started(generation, generations_.back().pid);
  watch(generation);
}

void WorkerProcesses::report_no_start(const status::WorkerTrouble& trouble, int exit_code) {
  log_.error("the worker cannot be started",
             {{"reason", trouble.seen}, {"fix", trouble.fix}, {"exit_code", exit_code}});
  probes_.front()->explain(trouble);
}

int WorkerProcesses::spawn(std::uint32_t generation) {
  const WorkerOutput::Ends output = output_.open();
  new_checks_.directory.clear();
  new_checks_.variables = launch_.env;
  new_checks_.inherited = launch_.inherited;
  if (!launch_.dir.empty()) {
    const Result<std::string> directory = reactor::resolve_directory(launch_.dir);
    if (!directory.ok()) {
      const int code = reactor::exec_exit_code(directory.error());
      report_no_start({"worker.dir: " + directory.error().message,
                       "set worker.dir to a directory that exists and that shoal's user may enter"},
                      code);
      return code;
    }
    new_checks_.directory = directory.value();
  }
  reactor::SpawnOptions options = spawn_options(ports_->of(generation));
  options.stdout_fd = output.out.get();
  options.stderr_fd = output.err.get();
  const auto spawned = reactor::spawn(options);
  if (!spawned.ok()) {
    const int code = reactor::exec_exit_code(spawned.error());
    log_.error(
        reactor::is_resource_error(spawned.error()) ? "the worker cannot be started"
                                                    : "the worker cannot be started; is worker.command right?",
        {{"command", options.argv[0]}, {"reason", std::string_view(spawned.error().message)}, {"exit_code", code}});
    probes_.front()->explain({spawned.error().message, ""});
    return code;
  }
  if (generations_.size() == kGenerationsMax) {  // The oldest is one that SIGKILL did not end.
    ports_->on_gone(generations_.front().number);
    generations_.erase(generations_.begin());
  }
  generations_.push_back(
      {.number = generation, .pid = spawned.value(), .since = loop_.now(), .directory = options.directory});
  generations_.back().mark.assign_cut(probes_.front()->mark());
  generations_.back().variables = new_checks_.variables;
  generations_.back().inherited = new_checks_.inherited;
  watched_ = generation;
  new_checks_.serving = spawned.value();
  output_.started(spawned.value());
  log_.info("worker started", {{"pid", spawned.value()}, {"generation", generation}, {"command", options.argv[0]}});
  return 0;
}

void WorkerProcesses::watch(std::uint32_t generation) {
  if (watched_ != generation) return;
  ready_by_.reset();
  const GenerationPorts& ports = ports_->of(generation);
  probed_ = ports.given;
  WorkerFamily family{new_checks_.serving, probes_.front()->mark()};
  // While the old worker accepts on the same socket, the finder could not tell whether the new one takes it too.
  const bool searches = ports.offered && !(is_shared(0, probed_[0]) && ports_->serving().was_ready);
  if (searches) finder_.start(family, ports, ports_->serving(), new_checks_.advertised, port_watch_.side_ports());
  socket_timer_.at(knows_its_port(config_, launch_) ? loop_.now() + kLookAtPassedSocket : kNever);
  if (generations_.size() == 1) family.mark.clear();
  for (std::size_t i = 0; i < probed_.size(); ++i) {
    const ServiceSocket& socket = probed_[i];
    probes_[i]->watch_gate(socket);
    probes_[i]->worker_started({family, socket.listener(), socket.bound(), is_shared(i, socket), searches},
                               new_checks_.advertised);
  }
}

/// Returns true if a process of another generation than the watched one may accept on this socket's port.
bool WorkerProcesses::is_shared(std::size_t service, const ServiceSocket& socket) const {
  return std::any_of(generations_.begin(), generations_.end(), [&](const Generation& other) {
    return other.number != watched_ && ports_->of(other.number).used[service].bound().port == socket.bound().port;
  });
}

void WorkerProcesses::on_candidates(const task::PortScan& found) {
  std::vector<std::uint16_t> numbers;
  numbers.reserve(found.ports.size());
  for (const task::OpenPort& port : found.ports) numbers.push_back(port.at.port);
  ports_->on_candidates(watched_, std::move(numbers));
}

void WorkerProcesses::on_port_found(const ServiceSocket& socket) {
  probed_[0] = socket;
  new_checks_.describe(config_, probed_, new_checks_.advertised);
  probes_.front()->move_to(socket, is_shared(0, socket));
}

void WorkerProcesses::watch_port(const Generation& generation) {
  const GenerationPorts& ports = ports_->of(generation.number);
  if (ports.source() != task::PortSource::kOwn) return port_watch_.stop();
  const std::uint16_t port = ports.used[0].bound().port;
  if (port_watch_.has_begun(generation.number, port)) return;
  const WorkerFamily family{generation.pid, std::string(generation.mark.view())};
  port_watch_.start(generation.number, scanned_worker(family, ports, new_checks_.advertised), port, generation.since);
}

bool WorkerProcesses::is_withheld() const {
  if (ports_ == nullptr) return false;
  const GenerationPorts& ports = ports_->serving();
  return !ports.is_gone && port_watch_.withholds(ports.generation, ports.used[0].bound().port);
}

bool WorkerProcesses::move_to_better_port(std::uint32_t generation, const ServiceSocket& socket) {
  if (generation != watched_ || probed_.empty()) return false;
  on_port_found(socket);
  return true;
}

std::vector<admin::Guess> WorkerProcesses::guesses() const {
  if (ports_ == nullptr || !ports_->serving().was_ready) return {};
  const GenerationPorts& ports = ports_->serving();
  status::PortFacts facts{.port = ports.used[0].bound().port,
                          .source = ports.offered ? ports.source() : task::PortSource::kNone,
                          .stops_first = ports_->renewal_way() == task::RenewalWay::kStopFirst};
  // After a second start that has failed too, the task goes back to what it tried first.
  const bool withholds_offer = last_second_start_ == status::SecondStartCause::kOfferMisused;
  if (withholds_offer ? !ports.offered : !ports.given[0].is_passed()) facts.second_start = last_second_start_;
  const std::string variable = "PORT=" + std::to_string(facts.port);
  for (const auto* variables : {&launch_.inherited, &launch_.env}) {
    if (std::find(variables->begin(), variables->end(), variable) != variables->end()) facts.is_in_port_variable = true;
  }
  port_watch_.describe(facts);
  return status::guesses_of(facts);
}

void WorkerProcesses::on_offer_misused() {
  if (second_start_.plan != SecondStart::Plan::kPossible) return;
  stop_for_second_start(status::SecondStartCause::kOfferMisused);
}

/// Gitea closes a passed socket that has another address than it wants. It then cannot bind the port, but runs on.
void WorkerProcesses::look_for_dropped_socket() {
  const Generation* const watched = find(watched_);
  if (second_start_.plan != SecondStart::Plan::kPossible || watched == nullptr || watched->exited) return;
  if (watched->accepts != 0) return;
  socket_timer_.at(loop_.now() + kLookAtPassedSocket);
  const int fd = probed_[0].listener();
  if (!reactor::is_nonblocking(fd)) return;
  if (reactor::WorkerSockets(processes_of(watched_)).holds(reactor::inode_of(fd)) == reactor::Holds::kNo) {
    stop_for_second_start(status::SecondStartCause::kPortWasHeld);
  }
}

void WorkerProcesses::stop_for_second_start(status::SecondStartCause cause) {
  signal(watched_, config_.worker.stop_signal, config_.worker.signal_scope == config::SignalScope::kGroup);
  second_start_ = {SecondStart::Plan::kDecided, cause};
  for (const auto& probe : probes_) probe->stop();
}

bool WorkerProcesses::takes_sigterm_from(pid_t sender) {
  // A sender that cannot be identified, such as one outside the container, counts as an operator.
  const auto found = std::find_if(generations_.begin(), generations_.end(), [sender](const Generation& one) {
    return sender > 0 && reactor::is_in_family(sender, one.pid, one.mark.view());
  });
  if (found == generations_.end()) return false;
  const bool is_ready = found->ready_at != kNever;
  const bool has_socket = ports_->of(found->number).given[0].is_passed();
  const bool is_at_launch = !found->exited && (!is_ready || loop_.now() - found->ready_at < kSignalsParentWithin);
  if (config_.worker.socket != config::WorkerSocket::kAuto || !has_socket || !is_at_launch ||
      std::exchange(found->has_signaled_parent, true)) {
    log_.info("the worker has sent the task SIGTERM",
              {{"pid", sender},
               {"reason", "the task stops, as it does for any other sender"},
               {"fix", has_socket && is_at_launch
                           ? "if the server takes LISTEN_FDS for a restart of its own, set worker.socket = \"reserve\""
                           : ""}});
    return false;
  }
  if (found->number == watched_ && !is_ready && second_start_.plan == SecondStart::Plan::kPossible) {
    ports_->never_pass_again();
    stop_for_second_start(status::SecondStartCause::kSignalsParent);
  } else {
    log_.info("the worker has sent the task SIGTERM",
              {{"pid", sender},
               {"reason", "the task ignores it, because the worker takes LISTEN_FDS for a restart of its own"}});
  }
  return true;
}

/// Returns true if a starting server has probably sent SIGTERM to its parent, and that parent was a launcher. Only the
/// receiver of a signal learns its sender, so this goes by the effects.
bool WorkerProcesses::has_signaled_launcher(const Generation& generation, const reactor::ExitStatus& status) {
  const bool is_terminated = status.shell_code() == 128 + SIGTERM;
  if (generation.accepts != 0 || (status.shell_code() != 0 && !is_terminated)) return false;
  const bool has_touched_socket = reactor::is_nonblocking(ports_->of(generation.number).given[0].listener());
  // A launcher such as tini passes the signal back to the server, which stops cleanly.
  if (!status.by_signal() && has_touched_socket) return !went_into_background(generation, status);
  if (!is_terminated) return false;
  // A shell dies of the signal, and leaves the server running.
  const std::vector<pid_t> left = reactor::family_of(generation.pid, generation.mark.view());
  return !left.empty() && (has_touched_socket || looks_like_server(left, probed_[0].listener()));
}

bool WorkerProcesses::wants_second_start(const Generation& generation, const reactor::ExitStatus& status) {
  using Cause = status::SecondStartCause;
  using Plan = SecondStart::Plan;
  if (generation.number != watched_) return false;
  if (second_start_.plan != Plan::kPossible) return second_start_.plan == Plan::kDecided;
  if (has_signaled_launcher(generation, status)) {
    second_start_ = {Plan::kDecided, Cause::kSignalsParent};
    return true;
  }
  // Status 0 counts too: Node's cluster module and many wrapper scripts end with it when their server has failed.
  if (generation.accepts != 0 || status.by_signal() || went_into_background(generation, status)) return false;
  // A server that knows its port may have changed the socket's options, and then found that it wants another address.
  const bool needs_free_port = !reactor::is_nonblocking(probed_[0].listener()) &&
                               has_code_without_reuseaddr(launch_.command, generation.directory);
  if (!knows_its_port(config_, launch_) && !needs_free_port) return false;
  second_start_ = {Plan::kDecided, needs_free_port ? Cause::kNoReuseAddress : Cause::kPortWasHeld};
  // A worker that was not told the port may need descriptor 3. Its second exit would then hide the real failure.
  if (!config::tells_port_to_bind(launch_)) second_start_.exit_to_report = status;
  return true;
}

/// Returns false if the worker has not been started again.
bool WorkerProcesses::start_again() {
  using Cause = status::SecondStartCause;
  if (std::exchange(second_start_.plan, SecondStart::Plan::kRuledOut) != SecondStart::Plan::kDecided) return false;
  const Cause cause = second_start_.cause;
  const config::WorkerSocket reservation =
      cause == Cause::kNoReuseAddress ? config::WorkerSocket::kReserveClose : config::WorkerSocket::kReserve;
  status::WorkerTrouble first_trouble;
  if (cause == Cause::kOfferMisused) {
    first_trouble = trouble();
    ports_->withdraw_offer(watched_);
  } else if (!ports_->reserve_instead(watched_, reservation, cause == Cause::kSignalsParent).ok()) {
    return false;
  }
  last_second_start_ = cause;
  status::say_second_start(log_, cause);
  if (spawn(watched_) != 0) return false;
  watch(watched_);
  follow(watched_);
  probes_.front()->explain(first_trouble);
  return true;
}

void WorkerProcesses::stop_watching() {
  second_start_.plan = SecondStart::Plan::kRuledOut;
  finder_.stop();
  port_watch_.stop();
  for (const auto& probe : probes_) probe->stop();
}

void WorkerProcesses::signal(std::uint32_t generation, int signal, bool whole_group) {
  const Generation* const found = find(generation);
  if (found == nullptr) return;
  const bool ends = signal == SIGKILL || signal == config_.worker.stop_signal;
  if (ends && generation == watched_) {
    second_start_.plan = SecondStart::Plan::kRuledOut;
    second_start_.exit_to_report.reset();
    finder_.stop();
  }
  if (ends && generation == port_watch_.generation()) port_watch_.stop();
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

bool WorkerProcesses::handles(std::uint32_t generation, int signal) const {
  return std::any_of(generations_.begin(), generations_.end(), [&](const Generation& one) {
    return one.number == generation && !one.exited && !reactor::would_miss_signal(one.pid, signal);
  });
}

std::uint32_t WorkerProcesses::reset_queued() {
  std::uint32_t total = 0;
  for (std::size_t i = 0; ports_ != nullptr && i < ports_->size(); ++i) {
    const int listener = (*ports_)[i].listener();
    const std::uint32_t count = listener < 0 ? 0 : reactor::reset_waiting_connections(listener);
    if (count > 0 && i < probed_.size() && probed_[i].listener() == listener) probes_[i]->probe_anew();
    total += count;
  }
  return total;
}

void WorkerProcesses::follow(std::uint32_t generation) {
  const Generation* const found = find(generation);
  if (found == nullptr || found->exited) return stop_watch_.follow({}, 0);
  watch_port(*found);
  const std::vector<ServiceSocket>& sockets = ports_->of(generation).used;
  if (std::exchange(checks_.serving, found->pid) != found->pid || checks_.listeners[0] != sockets[0].bound()) {
    checks_.directory = found->directory;
    checks_.variables = found->variables;
    checks_.inherited = found->inherited;
    checks_.describe(config_, sockets, new_checks_.advertised);
    for (std::size_t i = 0; i < sockets.size(); ++i) stop_watch_.aim(i, sockets[i].bound(), checks_.advertised);
  }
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
    const bool is_stopped = generation.pid == stop_watch_.leader() && (stop_watch_.stopped_services() & 1U) != 0;
    const std::string_view state = is_stopped                    ? "stopped"
                                   : is_serving                  ? (is_ready ? "serving" : "running")
                                   : generation.number > serving ? "starting"
                                                                 : "ending";
    out.workers.push_back({generation.pid, generation.number, std::string(state), to_ms(now - generation.since)});
  }
  out.guesses = guesses();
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
  const bool was_ready = watched->ready_at != kNever;
  if (service == 0) {
    ready_by_ = by;
    finder_.on_ready();
    if (was_ready || probed_[0].bound() != ports_->of(watched_).given[0].bound()) {
      log_.info("the worker's port is found", {{"port", probed_[0].bound().port}, {"generation", watched_}});
    }
  }
  if (!was_ready) return tell_if_ready();
  if (service > 0) return handler_.on_service(watched_, service, true);
  const bool was_withheld = is_withheld();
  ports_->on_ready(watched_, probed_[0]);
  handler_.on_worker_moved(watched_);
  if (was_withheld) handler_.on_stopped_or_continued();
}

/// The first service makes the worker ready. Of a generation beside another one it takes all that the other one serves:
/// whoever comes next finds the new one alone.
void WorkerProcesses::tell_if_ready() {
  Generation* const watched = find(watched_);
  if (watched == nullptr || watched->ready_at != kNever || !ready_by_) return;
  const std::uint32_t needed = accepted_beside(watched_);
  if ((watched->accepts & needed) != needed) return;
  watched->ready_at = loop_.now();
  ports_->on_ready(watched_, probed_[0]);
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
    if (one.number == generation && !one.exited) return reactor::family_of(one.pid, one.mark.view());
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
  const auto found = std::find_if(generations_.begin(), generations_.end(),
                                  [&](const Generation& g) { return g.pid == pid && !g.exited; });
  if (found != generations_.end() && found->number == watched_) finder_.stop();
  if (found != generations_.end() && found->number == port_watch_.generation()) port_watch_.stop();
  if (found != generations_.end() && wants_second_start(*found, status)) {
    found->exited = true;
    second_start_.first_exit = status;
    for (const auto& probe : probes_) probe->stop();
    static_cast<void>(reactor::signal_group(pid, SIGKILL));
  } else if (found != generations_.end()) {
    found->exited = true;
    found->in_background = went_into_background(*found, status);
    const std::uint32_t number = found->number;
    const bool in_background = found->in_background;
    for (const auto& probe : probes_) {
      if (number == watched_) probe->worker_ended(!status.by_signal() && !in_background);
    }
    const bool fails_again = number == watched_ && found->ready_at == kNever && !status.by_signal() && !in_background;
    handler_.on_worker_exit(number, fails_again ? second_start_.exit_to_report.value_or(status) : status,
                            in_background);
    tell_if_ready();  // Where it was waited for until it took what this one served.
  }
  look_for_gone();  // Any orphan may have been the last of a group.
}

void WorkerProcesses::on_child_stopped(pid_t pid, int signal) {
  const auto found =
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
  std::erase_if(left,
                [this](const reactor::LeftBehind& one) { return checks_.owns(one.pid) || new_checks_.owns(one.pid); });
  return left;
}

void WorkerProcesses::look_for_gone() {
  std::array<std::uint32_t, kGenerationsMax> gone;
  std::size_t count = 0;
  for (std::size_t i = 0; i < generations_.size();) {
    if (generations_[i].exited && group_is_empty(generations_[i].pid)) {
      gone[count++] = generations_[i].number;
      generations_.erase(generations_.begin() + static_cast<std::ptrdiff_t>(i));
    } else {
      ++i;
    }
  }
  const bool waiting =
      std::any_of(generations_.begin(), generations_.end(), [](const Generation& g) { return g.exited; });
  group_timer_.at(waiting ? loop_.now() + kLookAtGroups : kNever);
  for (std::size_t i = 0; i < count; ++i) on_gone(gone[i]);
}

void WorkerProcesses::on_gone(std::uint32_t generation) {
  if (generation == watched_) {
    probed_.clear();
    const std::optional<reactor::ExitStatus> first_exit = std::exchange(second_start_.first_exit, std::nullopt);
    if (first_exit && start_again()) return;
    if (first_exit) handler_.on_worker_exit(generation, *first_exit, false);
  }
  ports_->on_gone(generation);
  handler_.on_worker_gone(generation);
}

WorkerProcesses::Generation* WorkerProcesses::find(std::uint32_t number) {
  for (Generation& generation : generations_) {
    if (generation.number == number) return &generation;
  }
  return nullptr;
}

}  // namespace shoal::app
