#include "app/worker/port_finder.h"

#include <algorithm>
#include <utility>

#include "config/worker_socket.h"
#include "reactor/process/process_info.h"
#include "reactor/process/worker_sockets.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// Surveying the worker's ports reads a /proc file for every process on the machine. To limit the cost, the pause
// between surveys is a tenth of the time since the worker started, within these bounds.
constexpr Duration kSurveyPauseMin = 100ms;
constexpr Duration kSurveyPauseMax = 500ms;
constexpr int kSurveyPauseShare = 10;
// A ready worker on a port of its own is surveyed at this interval until worker.ready_timeout, to learn its other
// ports. A longer interval would miss those of a worker that is replaced soon after its start.
constexpr Duration kSidePortsPause = 3s;
// GET /metrics tests whether a port only exports metrics. These are the waits for the response and then for its body.
// Longer waits would delay the worker's readiness, and shorter waits could mistake a metrics port for the service.
constexpr Duration kMetricsAnswerWithin = 2s;
constexpr Duration kMetricsBodyWithin = 100ms;
// A worker gets both an inherited socket and a free port in $PORT. If it binds $PORT only on an address that HAProxy
// cannot reach, it may be restarted without that port. Wait this long first, because the worker may be about to accept
// on the inherited socket as well.
constexpr Duration kOfferMisusedAfter = 5s;

struct PortReach {
  bool reaches_worker = false;
  bool reaches_stranger = false;
};

/// Determines whether HAProxy's connections to `wanted` would reach the worker, another program, or both.
PortReach reach_at(const Endpoint& wanted, const reactor::WorkerSockets& sockets) {
  // Behind NAT, connections arrive at some address of this host other than loopback.
  const bool is_direct = wanted.addr.is_loopback() || reactor::is_own_address(wanted.addr);
  PortReach reach;
  static_cast<void>(reactor::each_listener_at(wanted.port, [&](const reactor::PortListener& listener) {
    if (is_direct ? !listener.takes(wanted.addr) : listener.address.unmapped().is_loopback()) return;
    (sockets.holds(listener.inode) == reactor::Holds::kNo ? reach.reaches_stranger : reach.reaches_worker) = true;
  }));
  return reach;
}

/// Returns the process's command line and environment as one string. A server that sets its process title overwrites
/// both in /proc, so the command and variables with which shoal started the worker are appended.
std::string arguments_and_environment(const config::Worker& settings, pid_t pid) {
  std::string words = reactor::text_of(pid, "cmdline") + " - " + reactor::text_of(pid, "environ");
  words.append(" PORT=").append(reactor::environment_variable("PORT").value_or(""));
  for (const std::string& word : settings.env) words.append(" ").append(word);
  for (const std::string& word : settings.command) words.append(" ").append(word);
  return words;
}

bool is_port_of_check(const config::Config& config, std::uint16_t port) {
  const config::Service& service = config.task.services[0];
  return port == config.worker.ready_check.port || port == config.worker.health_check.port ||
         port == service.ready_check.port || port == service.health_check.port;
}

}  // namespace

PortFinder::PortFinder(reactor::Loop& loop, const config::Config& config, Log& log, PortFinderHandler& handler)
    : loop_(loop),
      config_(config),
      log_(log),
      handler_(handler),
      knock_(loop, "",
             [this](WorkerProbe::Result result, int) {
               if (result == WorkerProbe::Result::kConnected) return knock_.finish();
               timer_.at(loop_.now());
             }),
      metrics_(loop, "/metrics",
               [this](WorkerProbe::Result result, int) {
                 if (!search_) return;
                 search_->answer_by = loop_.now() + kMetricsBodyWithin;
                 const config::Service& service = config_.task.services[0];
                 const bool needs_http = service.speaks_tls() || (!service.routes.empty() && !service.speaks_http2());
                 if (needs_http && result != WorkerProbe::Result::kAnswered) search_->has_doubt = true;
               }),
      timer_(loop, [this] {
        if (search_) look(*search_);
      }) {
  metrics_.keep_responses();
  metrics_.use_tls(config.task.services[0].speaks_tls());
}

void PortFinder::start(const WorkerFamily& family, const GenerationPorts& ports, const GenerationPorts& previous,
                       const IpAddress& advertised) {
  stop();
  if (!ports.offered) return;
  const Endpoint& passed = ports.given[0].bound();
  // Choose a port within 3/4 of worker.ready_timeout, which leaves time for the readiness check.
  const task::PortChoice::Options options{.offered = ports.offered->bound().port,
                                          .patience = config_.worker.ready_timeout * 3 / 4,
                                          .previous = previous.source(),
                                          .previous_port = previous.used[0].bound().port,
                                          .side_ports = side_ports_};
  search_ = Search{.family = family,
                   .passed = ports.given[0],
                   .offered = *ports.offered,
                   .choice = task::PortChoice(options, loop_.now()),
                   .wanted = passed.addr.is_unspecified() ? advertised : passed.addr,
                   .started = loop_.now(),
                   .previous_port = options.previous_port,
                   .was_own_port = options.previous == task::PortSource::kOwn,
                   .probed_port = passed.port};
  timer_.at(loop_.now() + kSurveyPauseMin);
}

void PortFinder::on_ready() {
  if (!search_) return;
  search_->is_ready = true;
  if (search_->probed_port == search_->passed.bound().port) stop();
}

void PortFinder::stop() {
  search_.reset();
  timer_.stop();
  knock_.end();
  metrics_.end();
}

void PortFinder::look(Search& search) {
  if (search.has_knocked && knock_.accepted() == reactor::Accepted::kTaken) {
    handler_.on_port_trouble({});
    probe_at(search, search.passed);
    return stop();
  }
  const Duration elapsed = loop_.now() - search.started;
  if (elapsed > config_.worker.ready_timeout) return stop();
  timer_.at(loop_.now() + std::clamp<Duration>(elapsed / kSurveyPauseShare, kSurveyPauseMin, kSurveyPauseMax));
  if (search.is_ready) {
    if (search.probed_port == search.offered.bound().port) return;
    if (loop_.now() >= search.side_ports_due) {
      search.side_ports_due = loop_.now() + kSidePortsPause;
      side_ports_.add(survey(search), search.probed_port);
    }
    if (!has_better_port(search)) return;
  }
  const task::PortScan look = survey(search);
  if (!look.ports.empty() && !std::exchange(search.has_knocked, true)) {
    knock_.aim(search.passed.bound());
    knock_.connect();
  }
  follow(search, search.choice.on_look(loop_.now(), look), look);
}

/// Returns true if something listens on a port to which a ready worker could still be moved. That is the port offered
/// in $PORT, or the port that the previous worker chose. This test is much cheaper than a survey.
bool PortFinder::has_better_port(const Search& search) {
  bool is_open = false;
  const auto note = [&is_open](const reactor::PortListener&) { is_open = true; };
  static_cast<void>(reactor::each_listener_at(search.offered.bound().port, note));
  if (search.was_own_port && search.probed_port != search.previous_port)
    static_cast<void>(reactor::each_listener_at(search.previous_port, note));
  return is_open;
}

task::PortScan PortFinder::survey(const Search& search) const {
  const std::vector<pid_t> processes = search.family.processes();
  const reactor::WorkerSockets sockets(processes);
  const std::uint64_t passed = reactor::inode_of(search.passed.listener());
  task::PortScan look;
  look.has_touched_socket = reactor::is_nonblocking(search.passed.listener());
  for (const pid_t pid : processes) look.processor_time += reactor::processor_time_of(pid);
  const auto is_known = [&look](std::uint16_t port) {
    return std::any_of(look.ports.begin(), look.ports.end(), [port](const auto& one) { return one.at.port == port; });
  };
  for (const reactor::ListeningSocket& listener : sockets.listeners(passed)) {
    const std::uint16_t port = listener.at.port;
    if (!listener.path.empty() || is_known(port)) continue;
    const PortReach reach = reach_at({search.wanted, port}, sockets);
    task::PortHint hint = task::hint_about(port, arguments_and_environment(config_.worker, listener.pid));
    if (port == search.asked_port && (search.has_doubt || task::looks_like_metrics(metrics_.response()))) {
      hint = std::max(hint, task::PortHint::kSidePort);
    }
    if (is_port_of_check(config_, port) || config::tells_port_to_bind(config_.worker)) {
      hint = std::max(hint, task::PortHint::kNoService);
    }
    // Rule out a port on which another program listens too. The previous worker's port is exempt, because the other
    // listener may be that worker (SO_REUSEPORT).
    if (reach.reaches_stranger && port != search.previous_port) hint = task::PortHint::kNoService;
    // If no file descriptor was found, the socket was attributed to the worker only by its user ID, which is
    // unreliable.
    if (listener.descriptor < 0) hint = task::PortHint::kNoService;
    look.ports.push_back({.at = listener.at,
                          .hint = hint,
                          .is_ephemeral = reactor::is_ephemeral_port(port),
                          .is_reachable = reach.reaches_worker,
                          .has_socket = sockets.holds(listener.pid, passed) != reactor::Holds::kNo,
                          .pid = listener.pid});
  }
  // /proc hides the sockets of a worker that runs as another user. Assume that a listener on the port offered in $PORT
  // is the worker, because no other program was given that number.
  const Endpoint offered{search.wanted, search.offered.bound().port};
  if (!sockets.are_all_seen() && !is_known(offered.port) && reach_at(offered, sockets).reaches_worker) {
    look.ports.push_back({.at = offered});
  }
  return look;
}

void PortFinder::follow(Search& search, const task::PortVerdict& verdict, const task::PortScan& look) {
  using Kind = task::PortVerdict::Kind;
  const bool is_previous =
      verdict.kind == Kind::kOwn && search.was_own_port && verdict.port.at.port == search.previous_port;
  if (search.is_ready && verdict.kind != Kind::kOffered && !is_previous) return;
  if (std::exchange(search.told, verdict.kind) != verdict.kind) {
    search.told_at = loop_.now();
    handler_.on_port_trouble(status::say_no_port_chosen(log_, config_.worker, verdict, look, search.wanted));
  }
  if (verdict.kind == Kind::kOffered) return probe_at(search, search.offered);
  if (verdict.kind == Kind::kOwn) {
    task::OpenPort port = verdict.port;
    // Prefer a specific address for the probe. A wildcard address is probed on loopback first, where another program
    // may have the same port.
    const bool is_everywhere = port.at.addr.unmapped().is_unspecified();
    if (is_everywhere) port.at.addr = search.passed.bound().addr;
    if (!is_everywhere && reactor::is_own_address(search.wanted)) port.at.addr = search.wanted;
    if (is_examined(search, port)) probe_at(search, ServiceSocket::of_worker(port.at));
    return;
  }
  probe_at(search, search.passed);
  const bool misuses_offer = verdict.kind == Kind::kUnreachable && verdict.port.has_socket &&
                             verdict.port.at.port == search.offered.bound().port;
  if (misuses_offer && loop_.now() - search.told_at >= kOfferMisusedAfter) handler_.on_offer_misused();
}

/// Tests, once per port, whether the port has another purpose than serving requests, such as exporting metrics. Returns
/// true if the test is finished or not needed, whatever its result. survey() reads the result, and ranks the port
/// accordingly.
bool PortFinder::is_examined(Search& search, const task::OpenPort& port) {
  if (port.at.port == search.previous_port || port.hint > task::PortHint::kNamed) return true;
  if (std::exchange(search.asked_port, port.at.port) != port.at.port) {
    search.answer_by = loop_.now() + std::min(kMetricsAnswerWithin, config_.worker.ready_timeout / 16);
    search.has_doubt = port.has_socket && has_code_for_passed_socket(port.pid);
    metrics_.aim(port.at);
    metrics_.get();
  }
  if (loop_.now() < search.answer_by) return false;
  metrics_.end();
  return true;
}

void PortFinder::probe_at(Search& search, const ServiceSocket& socket) {
  if (std::exchange(search.probed_port, socket.bound().port) != socket.bound().port) handler_.on_port_found(socket);
}

}  // namespace shoal::app
