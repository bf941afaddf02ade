#include "app/worker/ready_probe.h"

#include <utility>

#include "reactor/process/worker_sockets.h"
#include "task/health.h"

namespace shoal::app {
namespace {

task::ReadyMode mode_of(config::Ready ready) {
  switch (ready) {
    case config::Ready::kAuto: return task::ReadyMode::kAuto;
    case config::Ready::kNotify: return task::ReadyMode::kNotify;
    case config::Ready::kHttp: return task::ReadyMode::kHttp;
    case config::Ready::kTcp: return task::ReadyMode::kTcp;
    case config::Ready::kDelay: return task::ReadyMode::kDelay;
    case config::Ready::kCommand: return task::ReadyMode::kCheck;
  }
  SHOAL_UNREACHABLE();
}

status::ReadyCheck ready_check_of(const config::Config& config, std::size_t service) {
  const config::Service& own = config.task.services[service];
  if (service == 0 && !own.ready) return {config.worker.ready, config.worker.ready_path, config.worker.ready_check};
  return {own.ready.value_or(config::Ready::kAuto), own.ready_path, own.ready_check};
}

task::Readiness::Options options_of(const config::Config& config, const status::ReadyCheck& ready) {
  task::Readiness::Options options;
  options.mode = ready.is_elsewhere() ? task::ReadyMode::kCheck : mode_of(ready.how);
  options.check_timeout = config.worker.ready_check_timeout;
  options.statuses = ready.check.statuses;
  options.delay = config.worker.ready_delay;
  options.has_port = !config.task.is_portless;
  // A worker that is given little time is told of before it is over.
  if (config.worker.ready_timeout > Duration{}) {
    options.look_after = std::min(options.look_after, config.worker.ready_timeout / 2);
  }
  return options;
}

}  // namespace

ReadyProbe::ReadyProbe(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng, std::size_t service,
                       CheckContext& context, std::function<void(task::ReadyBy)> on_ready,
                       std::function<void()> on_late)
    : loop_(loop),
      config_(config),
      log_(log),
      service_(service),
      ready_(ready_check_of(config, service)),
      context_(context),
      readiness_(options_of(config, ready_), rng, loop.now()),
      on_ready_(std::move(on_ready)),
      on_late_(std::move(on_late)),
      gate_(loop, config, log, [this] { tell_if_ready(); }),
      probe_(
          loop, ready_.path, [this](WorkerProbe::Result result, int status) { on_result(result, status); },
          ready_.check.host),
      command_(loop, context, ready_.check.command,
               [this](CheckCommand::Result result) {
                 on_check(result == CheckCommand::Result::kPassed, command_.failure());
               }),
      timer_(loop, [this] { drive([this](Instant now) { readiness_.on_deadline(now, out_); }); }),
      notify_(loop, [this] { drive([this](Instant now) { readiness_.on_notify_ready(now, out_); }); }) {
  probe_.use_tls(config.task.services[service].speaks_tls());
  probe_.sign_while([this] { return gate_.is_shut(); });
  if (!ready_.is_elsewhere() || ready_.how == config::Ready::kCommand) return;
  check_probe_.emplace(
      loop, ready_.path, [this](WorkerProbe::Result result, int status) { on_check_result(result, status); },
      ready_.check.host);
}

const std::string& ReadyProbe::new_notify_socket() {
  const std::string& name = notify_.begin_worker();
  mark_ = "NOTIFY_SOCKET=" + name;
  return name;
}

void ReadyProbe::watch_gate(const ServiceSocket& socket) {
  bool has_other_checks = false;
  for (std::size_t i = 0; i < config_.task.services.size(); ++i) {
    has_other_checks = has_other_checks || ready_check_of(config_, i).is_elsewhere();
  }
  const bool is_probed_at_once =
      !ready_.is_elsewhere() && ready_.how != config::Ready::kNotify && ready_.how != config::Ready::kDelay;
  ready_by_.reset();
  gate_.watch(socket, {.is_probed_at_once = is_probed_at_once, .has_unsigned_checks = has_other_checks});
}

void ReadyProbe::worker_started(const WatchedWorker& worker, const IpAddress& advertised) {
  worker_ = worker;
  given_port_ = worker.port.port;
  explain({});
  notify_.worker_started(worker_.family);
  aim(advertised);
  drive([this](Instant now) { readiness_.on_worker_started(now, out_, worker_.is_shared); });
}

void ReadyProbe::move_to(const ServiceSocket& socket, bool is_shared) {
  worker_.listener_fd = socket.listener();
  worker_.port = socket.bound();
  worker_.is_shared = is_shared;
  aim(context_.advertised);
  drive([this](Instant now) { readiness_.on_port_changed(now, out_, worker_.is_shared); });
}

void ReadyProbe::probe_anew() {
  if (!readiness_.is_watching()) return;
  end_probes();
  drive([this](Instant now) { readiness_.on_port_changed(now, out_, worker_.is_shared); });
}

void ReadyProbe::aim(const IpAddress& advertised) {
  end_probes();
  check_failure_.clear();
  if (check_probe_) context_.aim(*check_probe_, ready_.check, service_);
  probe_.aim(worker_.port, advertised);
  readiness_.set_socket_is_passed(worker_.listener_fd >= 0);
}

void ReadyProbe::stop() {
  ready_by_.reset();
  gate_.stop();
  drive([this](Instant now) { readiness_.stop(now, out_); });
  end_probes();
  check_failure_.clear();
}

void ReadyProbe::worker_ended(bool by_itself) {
  if (by_itself && readiness_.is_watching() && service_ == 0 && !config_.task.is_portless) {
    status::say_ended_early(log_, config_.worker, worker_.has_offer || worker_.listener_fd < 0);
  }
  stop();
}

template <typename F>
void ReadyProbe::drive(F&& f) {
  f(loop_.now());
  carry_out();
  timer_.at(readiness_.next_deadline());
  tell_if_ready();  // Last: it may start the next worker.
}

void ReadyProbe::tell_if_ready() {
  if (!ready_by_ || gate_.delays_readiness()) return;
  const task::ReadyBy by = *ready_by_;
  ready_by_.reset();
  on_ready_(by);
}

/// What is asked for is answered when all else is carried out; each answer is an input itself.
void ReadyProbe::carry_out() {
  bool read = false;
  bool ask_owner = false;
  bool ask_doubt = false;
  const task::ReadinessOutbox effects = std::exchange(out_, {});
  for (const task::ReadinessEffect& effect : effects) {
    if (std::holds_alternative<task::ProbeConnect>(effect)) {
      probe_.connect();
    } else if (std::holds_alternative<task::ProbeHttp>(effect)) {
      probe_.get();
    } else if (std::holds_alternative<task::RunCheck>(effect)) {
      run_check();
    } else if (std::holds_alternative<task::ReadQueue>(effect)) {
      read = true;
    } else if (std::holds_alternative<task::AskOwner>(effect)) {
      ask_owner = true;
    } else if (std::holds_alternative<task::AskDoubt>(effect)) {
      ask_doubt = true;
    } else if (std::holds_alternative<task::SendProbeRequest>(effect)) {
      probe_.send_request();
    } else if (std::holds_alternative<task::SendProbeByte>(effect)) {
      probe_.send_byte(worker_.is_shared);  // Beside another worker it must be seen who has it.
    } else if (std::holds_alternative<task::CloseProbe>(effect)) {
      end_probes();
    } else if (const auto* told = std::get_if<task::WorkerReady>(&effect)) {
      ready_by_ = told->by;
    } else if (const auto* late = std::get_if<task::NotReadyYet>(&effect)) {
      say_late(*late);
    }
  }
  if (read) answer([this] { read_queue(); });
  if (ask_owner) {
    const bool defers = worker_.listener_fd >= 0 && reactor::has_defer_accept(worker_.listener_fd);
    answer([&] { readiness_.on_owner(loop_.now(), owner(), defers, out_); });
  }
  if (!ask_doubt) return;
  // An attached server is checked only while it is seen to listen.
  const task::Doubt doubt = config_.task.attach ? task::Doubt::kNone : doubt_about(worker_);
  answer([&] { readiness_.on_doubt(loop_.now(), doubt, out_); });
}

template <typename F>
void ReadyProbe::answer(F&& f) {
  f();
  if (!out_.empty()) carry_out();
}

void ReadyProbe::run_check() {
  check_runs_ = true;
  if (!check_probe_) return command_.run(worker_.family.leader);
  if (ready_.how == config::Ready::kHttp) return check_probe_->get();
  check_probe_->connect();
}

void ReadyProbe::end_probes() {
  probe_.end();
  if (!std::exchange(check_runs_, false)) return;
  command_.end();
  if (check_probe_) check_probe_->end();
  check_failure_ = check_probe_ ? task::to_text(task::HealthFault::kNoAnswer) : command_.failure();
}

void ReadyProbe::on_check_result(WorkerProbe::Result result, int status) {
  using Result = WorkerProbe::Result;
  if (result == Result::kAnswered) return on_check(ready_.check.statuses.contains(status), status_failure(status));
  if (result == Result::kConnected) check_probe_->end();
  if (result == Result::kNoTls) return on_check(false, check_probe_->tls_failure());
  on_check(result == Result::kConnected, task::to_text(fault_of(result)));
}

void ReadyProbe::on_check(bool passed, std::string_view failure) {
  check_runs_ = false;
  check_failure_ = passed ? std::string_view() : failure;
  const task::ReadyBy by = ready_.how == config::Ready::kCommand ? task::ReadyBy::kCommand
                           : ready_.how == config::Ready::kHttp  ? task::ReadyBy::kHttp
                                                                 : task::ReadyBy::kConnect;
  drive([&](Instant now) { readiness_.on_check(now, passed, by, out_); });
}

std::string ReadyProbe::status_failure(int status) const {
  return "it answers " + ready_.path + " with " + std::to_string(status) + ", which is not an expected status";
}

void ReadyProbe::say_late(const task::NotReadyYet& late) {
  if (is_explained_) return;
  const config::Service& service = config_.task.services[service_];
  const auto probed_port = [this] {
    return status::ProbedPort{.number = worker_.port.port,
                                 .is_passed = worker_.listener_fd >= 0,
                                 .accepts = probe_.accepted() == reactor::Accepted::kTaken,
                                 .is_queued = probe_.is_queued(),
                                 .is_optional = worker_.has_offer && worker_.port.port == given_port_};
  };
  if (ready_.is_elsewhere() && !late.claims) {
    trouble_ = status::say_check_fails(log_, service, check_failure_.empty() ? "no answer yet" : check_failure(),
                                          late.elapsed);
  } else if (!probe_.tls_failure().empty()) {
    trouble_ = status::say_check_fails(log_, service, probe_.tls_failure(), late.elapsed);
  } else if (late.http_status != 0 && (service_ > 0 || ready_.check.statuses != StatusSet())) {
    trouble_ = status::say_check_fails(log_, service, status_failure(late.http_status), late.elapsed);
  } else if (config_.task.attach && late.http_status == 0) {
    const bool accepts = probe_.accepted() == reactor::Accepted::kTaken;
    trouble_ = status::say_check_fails(
        log_, service,
        accepts ? "it accepts connections but does not respond" : "it listens but does not accept connections",
        late.elapsed);
  } else if (service_ > 0) {
    status::say_nobody_accepts(log_, service, probed_port(), late.elapsed);
  } else {
    trouble_ = status::say_not_ready(log_, config_.worker, ready_, probed_port(), late,
                                        [this] { return survey_listeners(worker_); });
  }
  if (service_ > 0) on_late_();
}

void ReadyProbe::read_queue() {
  const int fd = worker_.listener_fd;
  const auto queue = reactor::accept_queue(fd);
  // A full queue may end connections that nobody has accepted (tcp_abort_on_overflow).
  const bool is_full = queue && queue->depth > queue->limit;
  if (!is_full && probe_.accepted() == reactor::Accepted::kTaken) return readiness_.on_accepted(loop_.now(), out_);
  // Readiness only needs to know whether the queue is empty.
  const auto known = queue.value_or(reactor::AcceptQueue{reactor::has_waiting_connection(fd) ? 1U : 0U, 1});
  if (fd >= 0) readiness_.on_reading(loop_.now(), {known.depth, known.limit, reactor::has_defer_accept(fd)}, out_);
}

task::Owner ReadyProbe::owner() const {
  const reactor::AcceptedSocket socket = probe_.accepted_socket();
  switch (socket.state) {
    case reactor::Accepted::kWaiting: return task::Owner::kNobodyYet;
    case reactor::Accepted::kGone: return task::Owner::kUnknown;
    case reactor::Accepted::kUnknown: return task::Owner::kHidden;
    case reactor::Accepted::kTaken: break;
  }
  if (!worker_.is_shared) return task::Owner::kThisWorker;  // There is no other.
  if (socket.inode == 0) return task::Owner::kUnknown;
  switch (reactor::WorkerSockets(worker_.family.processes()).holds(socket.inode)) {
    case reactor::Holds::kYes: return task::Owner::kThisWorker;
    case reactor::Holds::kNo: return task::Owner::kAnother;
    case reactor::Holds::kUnknown: return task::Owner::kHidden;
  }
  SHOAL_UNREACHABLE();
}

void ReadyProbe::on_result(WorkerProbe::Result result, int status) {
  drive([&](Instant now) {
    switch (result) {
      case WorkerProbe::Result::kConnected:
        if (worker_.listener_fd < 0 && !worker_.is_shared) probe_.finish();
        return readiness_.on_connected(now, out_);
      case WorkerProbe::Result::kReset: return readiness_.on_reset(now, out_);
      case WorkerProbe::Result::kAnswered: return readiness_.on_http_answer(now, status, out_);
      case WorkerProbe::Result::kNoHttp:
      case WorkerProbe::Result::kNoTls:
      case WorkerProbe::Result::kRefused:
      case WorkerProbe::Result::kClosed:
      case WorkerProbe::Result::kTimedOut:
      case WorkerProbe::Result::kNotTried: return readiness_.on_connect_failed(now, out_);
    }
  });
}

}  // namespace shoal::app
