#include "app/worker/port_finder.h"

#include <algorithm>
#include <utility>

#include "reactor/net/listener.h"
#include "reactor/net/tcp_table.h"

namespace shoal::app {
namespace {

// Surveying the worker's ports reads a /proc file for every process on the machine. To limit the cost, the pause
// between surveys is a tenth of the time since the worker started, within these bounds.
constexpr Duration kSurveyPauseMin = 100ms;
constexpr Duration kSurveyPauseMax = 500ms;
constexpr int kSurveyPauseShare = 10;
// A worker that is older than worker.ready_timeout rarely changes its port, so it is looked at less often.
constexpr Duration kLateLookPause = 5s;
// GET /metrics tests whether a port only exports metrics. These are the waits for the response and then for its body.
// Longer waits would delay the worker's readiness, and shorter waits could mistake a metrics port for the service.
constexpr Duration kMetricsAnswerWithin = 2s;
constexpr Duration kMetricsBodyWithin = 100ms;
// A worker gets both an inherited socket and a free port in $PORT. If it binds $PORT only on an address that HAProxy
// cannot reach, it may be restarted without that port. Wait this long first, because the worker may be about to accept
// on the inherited socket as well.
constexpr Duration kOfferMisusedAfter = 5s;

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
                 if (needs_http(config_) && result != WorkerProbe::Result::kAnswered) search_->has_doubt = true;
               }),
      timer_(loop, [this] {
        if (search_) look(*search_);
      }) {
  metrics_.keep_responses();
  metrics_.use_tls(config.task.services[0].speaks_tls());
}

void PortFinder::start(const WorkerFamily& family, const GenerationPorts& ports, const GenerationPorts& previous,
                       const IpAddress& advertised, const task::SidePorts& side_ports) {
  stop();
  if (!ports.offered) return;
  const Endpoint& passed = ports.given[0].bound();
  // Choose a port within 3/4 of worker.ready_timeout, which leaves time for the readiness check.
  const task::PortChoice::Options options{.offered = ports.offered->bound().port,
                                          .patience = config_.worker.ready_timeout * 3 / 4,
                                          .previous = previous.source(),
                                          .previous_port = previous.used[0].bound().port,
                                          .side_ports = side_ports};
  search_ = Search{.worker = scanned_worker(family, ports, advertised),
                   .passed = ports.given[0],
                   .offered = *ports.offered,
                   .choice = task::PortChoice(options, loop_.now()),
                   .started = loop_.now(),
                   .was_own_port = options.previous == task::PortSource::kOwn,
                   .probed_port = passed.port};
  search_->worker.previous_port = options.previous_port;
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
  const bool is_late = elapsed > config_.worker.ready_timeout;
  if (is_late && !search.is_ready) return stop();
  // By now the previous worker's port may have another purpose, so PortWatch judges it like any other.
  if (is_late) search.was_own_port = false;
  const Duration pause = std::clamp<Duration>(elapsed / kSurveyPauseShare, kSurveyPauseMin, kSurveyPauseMax);
  timer_.at(loop_.now() + (is_late ? kLateLookPause : pause));
  if (search.is_ready && (search.probed_port == search.offered.bound().port || !has_better_port(search))) return;
  const task::PortScan look = survey(search);
  handler_.on_candidates(look);
  if (!look.ports.empty() && search.passed.is_passed() && !std::exchange(search.has_knocked, true)) {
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
  if (search.was_own_port && search.probed_port != search.worker.previous_port)
    static_cast<void>(reactor::each_listener_at(search.worker.previous_port, note));
  return is_open;
}

task::PortScan PortFinder::survey(const Search& search) const {
  task::PortScan look = scan_ports(config_, search.worker, reactor::is_nonblocking(search.passed.listener()));
  for (task::OpenPort& port : look.ports) {
    if (port.at.port == search.asked_port && (search.has_doubt || task::looks_like_metrics(metrics_.response()))) {
      port.hint = std::max(port.hint, task::PortHint::kSidePort);
    }
  }
  return look;
}

void PortFinder::follow(Search& search, const task::PortVerdict& verdict, const task::PortScan& look) {
  using Kind = task::PortVerdict::Kind;
  const bool is_previous =
      verdict.kind == Kind::kOwn && search.was_own_port && verdict.port.at.port == search.worker.previous_port;
  if (search.is_ready && verdict.kind != Kind::kOffered && !is_previous) return;
  if (std::exchange(search.told, verdict.kind) != verdict.kind) {
    search.told_at = loop_.now();
    handler_.on_port_trouble(status::say_no_port_chosen(log_, config_.worker, verdict, look, search.worker.wanted));
  }
  if (verdict.kind == Kind::kOffered) return probe_at(search, search.offered);
  if (verdict.kind == Kind::kOwn) {
    task::OpenPort port = verdict.port;
    port.at = address_to_probe(search.worker, port);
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
  if (port.at.port == search.worker.previous_port || port.hint > task::PortHint::kNamed) return true;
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
