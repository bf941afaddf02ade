#include "app/worker/worker_watch.h"

#include <utility>

#include "reactor/net/listener.h"

namespace shoal::app {
namespace {

constexpr Duration kReadQueueEvery = 1s;
constexpr std::uint32_t kUntriedTold = 3;

task::HealthMode mode_of(config::WorkerHealth health) {
  switch (health) {
    case config::WorkerHealth::kOff:
    case config::WorkerHealth::kHttp: return task::HealthMode::kHttp;
    case config::WorkerHealth::kTcp: return task::HealthMode::kTcp;
    case config::WorkerHealth::kQueue: return task::HealthMode::kQueue;
    case config::WorkerHealth::kCommand: return task::HealthMode::kCommand;
  }
  SHOAL_UNREACHABLE();
}

config::WorkerHealth health_of(const config::Config& config, std::size_t service) {
  return config.task.services[service].health.value_or(service == 0 ? config.worker.health
                                                                    : config::WorkerHealth::kOff);
}

const std::string& path_of(const config::Config& config, std::size_t service) {
  const config::Service& of = config.task.services[service];
  return of.health ? of.health_path : config.worker.health_path;
}

task::Health::Options options_of(const config::Worker& worker, config::WorkerHealth how, const config::Check& check) {
  task::Health::Options options;
  options.statuses = check.statuses;
  options.mode = mode_of(how);
  options.interval = worker.health_interval;
  options.timeout = worker.health_timeout;
  options.rise = worker.health_rise;
  options.fall = worker.health_fall;
  return options;
}

}  // namespace

WorkerWatch::WorkerWatch(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng, std::size_t service,
                         CheckContext& context, WorkerWatchHandler& handler)
    : loop_(loop),
      config_(config),
      log_(log),
      service_(service),
      settings_(config.task.services[service]),
      how_(health_of(config, service)),
      check_(settings_.health ? settings_.health_check : config.worker.health_check),
      context_(context),
      handler_(handler),
      rng_(rng),
      health_(options_of(config.worker, how_, check_), rng_.fork(), loop.now()),
      feedback_(static_cast<std::uint16_t>(settings_.weight), loop.now()),
      probe_(
          loop, path_of(config, service), [this](WorkerProbe::Result result, int status) { on_result(result, status); },
          check_.host),
      command_(loop, context, check_.command, [this](CheckCommand::Result result) { on_command_result(result); }),
      health_timer_(loop, [this] { drive([this](Instant now) { health_.on_deadline(now, out_); }); }),
      queue_timer_(loop, [this] { read_queue(); }) {
  probe_.use_tls(settings_.speaks_tls());
}

void WorkerWatch::open(const ServiceSocket& service) {
  socket_ = &service;
  take_socket();
  if (fd() < 0) return;
  if ((config_.task.adaptive_weight || how_ == config::WorkerHealth::kQueue) && !reactor::accept_queue(fd())) {
    log_.warn("this kernel does not report the accept queue; task.adaptive_weight and health = queue have no effect",
              {{"service", std::string_view(settings_.name)}, {"fix", "set worker.health to http:PATH"}});
  }
}

/// REQUIRES: no check is under way.
void WorkerWatch::take_socket() {
  listener_ = socket_->bound();
  probe_.aim(listener_, advertised_);
  if (fd() < 0) gauge_ = {};
  queue_timer_.at(fd() < 0 ? kNever : loop_.now());
  // A connection to a passed socket succeeds even if the worker hangs, so there the accept queue is watched instead.
  // Conversely, shoal cannot see the queue of a socket that the worker has opened.
  config::WorkerHealth how = health_of(config_, service_);
  if (how == config::WorkerHealth::kTcp && !check_.has_port() && fd() >= 0) how = config::WorkerHealth::kQueue;
  if (how == config::WorkerHealth::kQueue && fd() < 0) how = config::WorkerHealth::kTcp;
  if (std::exchange(how_, how) == how) return;
  health_ = task::Health(options_of(config_.worker, how_, check_), rng_.fork(), loop_.now());
}

void WorkerWatch::advertised_at(const IpAddress& address) {
  advertised_ = address;
  if (!has_other_port()) probe_.aim(listener_, address);
}

void WorkerWatch::close() {
  follow(0);
  queue_timer_.stop();
  socket_ = nullptr;
}

void WorkerWatch::follow(std::uint32_t ready_generation) {
  if (socket_ == nullptr || (ready_generation == generation_ && listener_ == socket_->bound())) return;
  generation_ = ready_generation;
  untried_told_ = false;
  drive([this](Instant now) { health_.stop(now, out_); });
  take_socket();
  if (generation_ == 0) return;
  feedback_.start(loop_.now());
  if (has_other_port()) context_.aim(probe_, check_, service_);
  if (how_ != config::WorkerHealth::kOff) {
    drive([this](Instant now) { health_.start(now, out_); });
  }
}

void WorkerWatch::on_shared_failure() {
  if (!health_.pardon()) return;
  log_.info("the failure is shared", {{"reason", "most tasks of the backend fail, so this is no relapse"},
                                      {"successes_needed", health_.rise_needed()},
                                      {"service", std::string_view(settings_.name)}});
}

bool WorkerWatch::read_gauge() {
  const auto queue = reactor::accept_queue(fd());
  if (!queue) return false;
  reading_ = {queue->depth, queue->limit, reactor::has_defer_accept(fd())};
  gauge_.on_reading(reading_);
  return true;
}

void WorkerWatch::read_queue() {
  const bool adapts = config_.task.adaptive_weight;
  // Without that nobody waits for what it says.
  queue_timer_.at(loop_.now() + (adapts ? task::LoadFeedback::kReadEvery : kReadQueueEvery),
                  adapts ? Duration{} : kReadQueueEvery);
  const bool is_known = read_gauge();
  const bool is_waited_at = is_known ? reading_.depth > 0 : reactor::has_waiting_connection(fd());
  if (is_waited_at && generation_ != 0) handler_.on_connections_wait();
  if (!is_known || !adapts || generation_ == 0 || !health_.is_healthy()) return;
  const std::uint16_t before = feedback_.weight();
  const auto weight = feedback_.on_reading(loop_.now(), reading_);
  if (!weight) return;
  log_.info(*weight < before ? "connections wait to be accepted: a lower weight is asked for"
                             : "no connection waits to be accepted: a higher weight is asked for",
            {{"weight", *weight},
             {"before", before},
             {"accept_queue_depth", reading_.depth},
             {"service", std::string_view(settings_.name)}});
  handler_.on_weight(service_);
}

template <typename F>
void WorkerWatch::drive(F&& f) {
  f(loop_.now());
  // What an effect asks for may be answered at once, which gives effects of its own.
  while (!out_.empty()) {
    const task::HealthOutbox now = std::exchange(out_, {});
    for (const task::HealthEffect& effect : now) carry_out(effect);
  }
  health_timer_.at(health_.next_deadline());
  if (!health_.is_healthy() && health_.failures() > 0) {
    reason_ = fault_text();
    if (health_.http_status() != 0) reason_.append(" (").append(std::to_string(health_.http_status())).append(")");
  }
  if (health_.untried() >= kUntriedTold && !std::exchange(untried_told_, true)) {
    log_.warn("the worker's health cannot be looked at; is the limit of open files too low?",
              {{"untried", health_.untried()}, {"reason", "cannot run the health check"}});
  }
}

void WorkerWatch::carry_out(const task::HealthEffect& effect) {
  if (std::holds_alternative<task::StartHealthProbe>(effect)) {
    start_probe();
  } else if (std::holds_alternative<task::EndHealthProbe>(effect)) {
    command_.end();
    probe_.end();
  } else if (std::holds_alternative<task::ReadHealthQueue>(effect)) {
    if (read_gauge()) health_.on_reading(loop_.now(), reading_, out_);
  } else if (std::holds_alternative<task::JoinQueue>(effect)) {
    probe_.connect();
  } else if (std::holds_alternative<task::LookAtJoined>(effect)) {
    look_at_joined();
  } else if (const auto* bad = std::get_if<task::WorkerUnhealthy>(&effect)) {
    log_.warn(is_of_worker() ? "the worker is unhealthy" : "a service of the worker is unhealthy",
              {{"reason", fault_text()},
               {"status", bad->http_status},
               {"failures", bad->failures},
               {"successes_needed", bad->rise_needed},
               {"service", std::string_view(settings_.name)}});
    handler_.on_health(service_, false);
  } else if (const auto* good = std::get_if<task::WorkerHealthy>(&effect)) {
    log_.info(is_of_worker() ? "the worker is healthy again" : "a service of the worker is healthy again",
              {{"unhealthy_ms", good->unhealthy_for},
               {"successes", good->successes},
               {"service", std::string_view(settings_.name)}});
    handler_.on_health(service_, true);
  }
}

/// Each probe of a worker that hangs leaves a connection in its queue. What waits there already says enough, and
/// clients that come back with the worker should find room.
bool WorkerWatch::is_crowded() const {
  return gauge_.known && !health_.is_healthy() && reading_.depth >= reading_.limit / 2;
}

std::string_view WorkerWatch::fault_text() const {
  if (health_.fault() == task::HealthFault::kNoTls && !probe_.tls_failure().empty()) return probe_.tls_failure();
  return how_ == config::WorkerHealth::kCommand ? command_.failure() : task::to_text(health_.fault());
}

void WorkerWatch::on_command_result(CheckCommand::Result result) {
  drive([&](Instant now) {
    switch (result) {
      case CheckCommand::Result::kPassed: return health_.on_passed(now, out_);
      case CheckCommand::Result::kFailed: return health_.on_failed(now, task::HealthFault::kCommandFailed, out_);
      case CheckCommand::Result::kNotTried: return health_.on_nothing_learned(now, out_);
    }
  });
}

void WorkerWatch::start_probe() {
  if (how_ == config::WorkerHealth::kCommand) return command_.run(context_.serving);
  if (!has_other_port() && read_gauge() && is_crowded()) {
    return health_.on_failed(loop_.now(), task::HealthFault::kNotAccepted, out_);
  }
  if (how_ == config::WorkerHealth::kHttp) {
    probe_.get();
  } else {
    probe_.connect();
  }
}

void WorkerWatch::look_at_joined() {
  if (!read_gauge()) return health_.on_nothing_learned(loop_.now(), out_);
  task::Health::Joined joined = task::Health::Joined::kUnknown;
  switch (probe_.accepted()) {
    case reactor::Accepted::kWaiting: joined = task::Health::Joined::kWaiting; break;
    case reactor::Accepted::kTaken: joined = task::Health::Joined::kAccepted; break;
    case reactor::Accepted::kGone:
    case reactor::Accepted::kUnknown: break;
  }
  health_.on_joined(loop_.now(), joined, reading_, out_);
}

void WorkerWatch::on_result(WorkerProbe::Result result, int status) {
  using Result = WorkerProbe::Result;
  if (how_ == config::WorkerHealth::kQueue) return on_joined_result(result);
  drive([&](Instant now) {
    switch (result) {
      case Result::kConnected:
        probe_.end();  // A worker with one thread would go on waiting for a request.
        return health_.on_passed(now, out_);
      case Result::kAnswered: return health_.on_http_answer(now, status, out_);
      case Result::kNoHttp:
      case Result::kNoTls:
      case Result::kRefused:
      case Result::kReset:
      case Result::kClosed:
      case Result::kTimedOut: return health_.on_failed(now, fault_of(result), out_);
      case Result::kNotTried: return health_.on_nothing_learned(now, out_);
    }
  });
}

/// Of the connection in the queue.
void WorkerWatch::on_joined_result(WorkerProbe::Result result) {
  using Result = WorkerProbe::Result;
  drive([&](Instant now) {
    switch (result) {
      case Result::kConnected:  // Now it waits there.
        if (reading_.defer_accept) probe_.send_byte();
        probe_.finish();  // So that it costs a worker with one thread no time.
        return;
      case Result::kReset:
      case Result::kClosed: return health_.on_joined(now, task::Health::Joined::kAccepted, reading_, out_);
      case Result::kAnswered:
      case Result::kNoHttp:
      case Result::kNoTls:
      case Result::kRefused:
      case Result::kTimedOut:
      case Result::kNotTried: return health_.on_nothing_learned(now, out_);  // The next one joins anew.
    }
  });
}

}  // namespace shoal::app
