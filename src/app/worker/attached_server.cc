#include "app/worker/attached_server.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "reactor/net/tcp_table.h"
#include "reactor/process/process.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// At exit, shoal waits at most this long for killed check commands to end. SIGKILL normally acts at once, so the limit
/// matters only for a process that is stuck in the kernel.
constexpr Duration kEndChecksWithin = 500ms;

}  // namespace

AttachedServer::AttachedServer(reactor::Loop& loop, const config::Config& config, Log& log, Rng rng,
                               WorkerHandler& handler)
    : loop_(loop), config_(config), log_(log), handler_(handler), reaper_(loop), timer_(loop, [this] { look(); }) {
  for (std::size_t i = 0; i < config.task.services.size(); ++i) {
    ports_.push_back({std::make_unique<ReadyProbe>(
        loop, config, log, rng.fork(), i, checks_, [this, i](task::ReadyBy by) { on_ready(i, by); }, [] {})});
  }
}

Result<void> AttachedServer::open() {
  for (const config::Service& service : config_.task.services) {
    const IpAddress& address = service.listen.addr;
    if (address.is_unspecified() || address.is_loopback() || reactor::is_own_address(address)) continue;
    return Error{EADDRNOTAVAIL, "task.attach: " + std::string(to_text(address).view()) +
                                    " is not an address of this host or container; run shoal in the server's network "
                                    "(one pod or task; in compose network_mode: service:NAME)"};
  }
  if (config_.worker.dir.empty()) return {};
  const Result<std::string> directory = reactor::resolve_directory(config_.worker.dir);
  if (!directory.ok()) return Error{directory.error().code, "worker.dir: " + directory.error().message};
  checks_.directory = directory.value();
  return {};
}

void AttachedServer::start(std::uint32_t generation, ServicePorts& ports, IpAddress advertised, bool /*own_port*/) {
  generation_ = generation;
  is_watching_ = true;
  checks_.variables = config_.worker.env;
  checks_.describe(config_, ports.serving().used, advertised);
  advertised_at(advertised);
  look();
}

void AttachedServer::advertised_at(const IpAddress& address) {
  checks_.advertised = address;
  const bool is_own = address.is_loopback() || reactor::is_own_address(address);
  for (std::size_t i = 0; i < ports_.size(); ++i) {
    const config::Service& service = config_.task.services[i];
    // Determine whether HAProxy connects to the advertised address. With gossip it always does. An etcd key holds the
    // service's listen address instead, unless that is a wildcard or loopback address, or gossip.advertise is set.
    const IpAddress& own = service.listen.addr;
    const bool is_advertised = config_.gossip.enabled || own.is_unspecified() || own.is_loopback() ||
                               config_.gossip.advertise.kind != config::Advertise::Kind::kAuto;
    const bool is_direct = is_own && is_advertised && !service.advertise_port;
    ports_[i].for_proxies = is_direct ? std::optional(address) : std::nullopt;
  }
}

void AttachedServer::stop_watching() {
  is_watching_ = false;
  timer_.stop();
  for (const Port& port : ports_) port.probe->stop();
}

void AttachedServer::look() {
  timer_.at(loop_.now() + task::Attachment::kLookEvery);
  for (std::size_t i = 0; i < ports_.size() && is_watching_; ++i) look_at(i);
}

/// Checks whether the server listens on the service's port. A socket counts only if it covers the address that HAProxy
/// connects to, because requests would otherwise fail or reach another program.
void AttachedServer::look_at(std::size_t service) {
  Port& port = ports_[service];
  const Endpoint& wanted = config_.task.services[service].listen;
  task::Attachment::Listeners listeners;
  std::optional<IpAddress> elsewhere;
  const bool is_known = reactor::each_listener_at(wanted.port, [&](const reactor::PortListener& listener) {
    if (!wanted.addr.is_unspecified() && !listener.takes(wanted.addr)) return;
    if (port.for_proxies && !listener.takes(*port.for_proxies)) {
      elsewhere = listener.address;
    } else if (!listeners.full()) {
      listeners.push_back(listener.inode);
    }
  });
  if (!is_known) return;  // shoal is out of file descriptors, so the server's state is unknown.
  const bool served = port.attachment.serves();
  const task::Attachment::Check check = port.attachment.on_look(loop_.now(), listeners);
  if (!listeners.empty()) {
    port.absence = {};
  } else if (elsewhere && port.for_proxies) {
    note_absence(service,
                 {"it listens on " + std::string(to_text(Endpoint{*elsewhere, wanted.port}).view()) +
                      " only, but HAProxy connects to " + std::string(to_text(*port.for_proxies).view()),
                  status::fix_for_listener(*elsewhere, *port.for_proxies)},
                 true);
  } else if (check == task::Attachment::Check::kStop || port.absence.seen.empty()) {
    note_absence(service,
                 {"nothing is listening on " + (wanted.addr.is_unspecified() ? "port " + std::to_string(wanted.port)
                                                                             : std::string(to_text(wanted).view())),
                  "start the server in the same network as shoal, or correct task.attach"},
                 served);
  }
  if (check == task::Attachment::Check::kStop) port.probe->stop();
  if (check == task::Attachment::Check::kStart) port.probe->worker_started({{}, -1, wanted}, checks_.advertised);
  if (!served || port.attachment.serves()) return;
  if (port.attachment.listens()) {
    log_.warn("the attached server was replaced, and is not ready yet", {{"port", wanted.port}});
  }
  tell(service);
}

void AttachedServer::note_absence(std::size_t service, status::WorkerTrouble absence, bool is_wrong) {
  status::WorkerTrouble& known = ports_[service].absence;
  if (absence.seen == known.seen) return;
  known = std::move(absence);
  log_.write(is_wrong ? LogLevel::kWarn : LogLevel::kInfo, "waiting for the attached server",
             {{"reason", std::string_view(known.seen)},
              {"fix", std::string_view(known.fix)},
              {"service", std::string_view(config_.task.services[service].name)}});
}

void AttachedServer::on_ready(std::size_t service, task::ReadyBy by) {
  task::Attachment& attachment = ports_[service].attachment;
  const bool served = attachment.serves();
  attachment.on_ready();
  if (served) return;
  if (service == 0 && !std::exchange(was_ready_, true)) return handler_.on_worker_ready(generation_, by);
  if (service == 0) log_.info("the attached server is ready again", {{"by", task::to_text(by)}});
  tell(service);
}

/// Notifies the handler that the service has started or stopped serving.
void AttachedServer::tell(std::size_t service) {
  if (!was_ready_) return;
  if (service == 0) return handler_.on_stopped_or_continued();
  // While the main service (index 0) is down, the whole task is out of rotation, so there is no need to report the
  // other services. They are all announced again when the main service recovers.
  if (is_away()) return;
  handler_.on_service(generation_, service, ports_[service].attachment.serves());
}

std::uint32_t AttachedServer::accepts(std::uint32_t generation) const {
  std::uint32_t services = 0;
  for (std::size_t i = 0; i < ports_.size() && generation == generation_; ++i) {
    if (ports_[i].attachment.serves()) services |= 1U << i;
  }
  return services;
}

const status::WorkerTrouble& AttachedServer::trouble() const {
  const Port& first = ports_.front();
  return first.attachment.listens() ? first.probe->trouble() : first.absence;
}

std::string_view AttachedServer::why_not_ready() const {
  const Port& first = ports_.front();
  return first.attachment.listens() ? first.probe->check_failure() : first.absence.seen;
}

std::string_view AttachedServer::why_stopped() const {
  const std::string_view why = why_not_ready();
  return why.empty() ? "it listens again, and is not ready yet" : why;
}

std::string_view AttachedServer::fix_for_stopped() const {
  const Port& first = ports_.front();
  return first.attachment.listens() ? std::string_view() : first.absence.fix;
}

void AttachedServer::fill_status(Instant /*now*/, std::uint32_t /*serving*/, bool /*is_ready*/,
                                 admin::TaskStatus& out) const {
  const task::Attachment& first = ports_.front().attachment;
  out.attached = first.serves() ? "serving" : first.listens() ? "starting" : "absent";
}

// Returns true if the server stopped listening during the final drain. Polling ends when the task begins to stop, so
// `attachment` still holds the state from before the drain.
bool AttachedServer::has_left_early() const {
  for (std::size_t i = 0; i < ports_.size(); ++i) {
    bool listens = false;
    const auto on_listener = [&](const reactor::PortListener& one) {
      listens = listens || ports_[i].attachment.has_listener(one.inode);
    };
    const bool is_known = reactor::each_listener_at(config_.task.services[i].listen.port, on_listener);
    if (ports_[i].attachment.serves() && is_known && !listens) return true;
  }
  return false;
}

void AttachedServer::end_all() { static_cast<void>(reactor::end_all_children(kEndChecksWithin)); }

}  // namespace shoal::app
