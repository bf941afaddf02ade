#include "app/worker/service_ports.h"

#include <algorithm>

#include "config/worker_socket.h"

namespace shoal::app {
namespace {

/// Ports are kept for at most this many workers, which bounds the use of file descriptors. The limit covers the six
/// workers that can run at once, plus the eight exited workers whose ports TaskRenewal may keep reserved.
constexpr std::size_t kGenerationsKept = 16;

}  // namespace

task::PortSource GenerationPorts::source() const {
  if (!was_ready) return task::PortSource::kNone;
  if (used[0].is_passed()) return task::PortSource::kPassed;
  const std::uint16_t reserved = (offered ? *offered : given[0]).bound().port;
  return used[0].bound().port == reserved ? task::PortSource::kOffered : task::PortSource::kOwn;
}

ServicePorts::ServicePorts(const config::Config& config) : config_(config), all_(1) {
  for (std::size_t i = 0; i < config.task.services.size(); ++i) sockets_.emplace_back(config.worker.socket);
  all_[0].given = all_[0].used = sockets_;
  all_[0].is_gone = true;
}

Result<void> ServicePorts::open() {
  Result<void> bound = bind_first_ports(all_[0]);
  settle();
  return bound;
}

Result<void> ServicePorts::bind_first_ports(GenerationPorts& ports) const {
  ports.given = ports.used = std::vector(size(), ServiceSocket(config_.worker.socket));
  for (std::size_t i = 0; i < size(); ++i) {
    if (auto bound = bind_anew(i, ports.given[i]); !bound.ok()) return bound;
  }
  ports.used = ports.given;
  ports.offered.reset();
  if (!config::may_ignore_socket(config_) || size() > 1 || has_fixed_port(config_.task.services[0])) return {};
  return bind_anew(0, ports.offered.emplace(config::WorkerSocket::kReserve));
}

/// A port that the kernel picks is very unlikely to be one that a HAProxy still has for another service.
bool ServicePorts::needs_gate(std::size_t service) const {
  return serving_ == 0 && has_fixed_port(config_.task.services[service]);
}

Result<void> ServicePorts::bind_anew(std::size_t service, ServiceSocket& socket) const {
  const config::Service& settings = config_.task.services[service];
  socket = ServiceSocket(socket.how());
  const Result<void> opened = socket.open(settings.listen, needs_gate(service));
  if (opened.ok()) return {};
  const std::string setting = settings.name.empty() ? "task.listen" : "listen of the service " + settings.name;
  return Error{opened.error().code, setting + ": " + opened.error().message};
}

void ServicePorts::stop_serving() {
  for (GenerationPorts& ports : all_) {
    for (ServiceSocket& socket : ports.given) socket.stop_serving();
  }
}

task::RenewalWay ServicePorts::renewal_way() const {
  using Way = task::RenewalWay;
  const config::WorkerRenewal wanted = config_.worker.renewal;
  if (wanted == config::WorkerRenewal::kStopFirst) return Way::kStopFirst;
  // Two schedulers would run each job twice.
  if (config_.task.is_portless) return wanted == config::WorkerRenewal::kOverlap ? Way::kSameSocket : Way::kStopFirst;
  if (wanted == config::WorkerRenewal::kAuto && keeps_state_) return Way::kStopFirst;
  const std::vector<config::Service>& services = config_.task.services;
  // With worker.backlog_wait, clients queue on a crashed worker's socket, so the next worker must get the same socket.
  const bool keeps_socket = config_.worker.socket == config::WorkerSocket::kPass || config_.worker.backlog_wait > 0s;
  const bool can_move = !keeps_socket && serving().source() != task::PortSource::kOwn &&
                        std::none_of(services.begin(), services.end(), &config::has_fixed_port);
  if (can_move) return Way::kNewPort;
  // Two workers can bind the same port only if both set SO_REUSEPORT. shoal cannot know whether they will, so the user
  // must opt in with worker.renewal = "overlap".
  return sockets_[0].is_passed() || wanted == config::WorkerRenewal::kOverlap ? Way::kSameSocket : Way::kStopFirst;
}

std::vector<std::uint32_t> ServicePorts::generations() const {
  std::vector<std::uint32_t> out;
  for (const GenerationPorts& ports : all_) out.push_back(ports.generation);
  return out;
}

std::vector<LivePort> ServicePorts::live_ports() const {
  std::vector<LivePort> out;
  for (auto ports = all_.rbegin(); ports != all_.rend(); ++ports) {
    if (is_over(*ports)) continue;
    const auto add = [&](std::size_t service, const ServiceSocket& socket, bool is_served) {
      const std::uint16_t number = socket.bound().port;
      if (std::any_of(out.begin(), out.end(), [number](const LivePort& one) { return one.number == number; })) return;
      out.push_back({number, service, ports->generation, socket.listener(), is_served});
    };
    for (std::size_t i = 0; i < ports->used.size(); ++i) add(i, ports->used[i], ports->was_ready && !ports->is_gone);
    for (std::size_t i = 0; i < ports->given.size(); ++i) add(i, ports->given[i], false);
    if (ports->offered) add(0, *ports->offered, false);
  }
  for (const GenerationPorts& ports : all_) {
    if (ports.was_ready || ports.is_gone) continue;
    for (const std::uint16_t number : ports.candidates) {
      if (std::none_of(out.begin(), out.end(), [number](const LivePort& one) { return one.number == number; }))
        out.push_back({.number = number, .generation = ports.generation, .is_candidate = true});
    }
  }
  return out;
}

Result<void> ServicePorts::prepare(std::uint32_t generation, const std::vector<std::string>& command, bool overlaps,
                                   bool own_port) {
  GenerationPorts& before = all_[index_of(serving_)];
  const bool all_are_passed =
      std::all_of(before.given.begin(), before.given.end(), [](const ServiceSocket& one) { return one.is_passed(); });
  const bool may_pass = may_pass_again_ || !config::may_ignore_socket(config_);
  const bool is_new_command = before.was_ready && command != before.command && may_pass;
  const bool moves = overlaps && renewal_way() == task::RenewalWay::kNewPort;
  const bool needs_own_ports = moves && (own_port || !before.used[0].is_passed());
  const bool is_untried = !before.was_ready || (is_new_command && (!overlaps || needs_own_ports));
  // A worker that fails with inherited sockets is retried with ports that it binds itself. If that retry failed too,
  // the inherited sockets were not the cause, so go back to passing them.
  if (is_untried && !needs_own_ports && may_pass && config_.worker.gets_socket() && !all_are_passed) {
    if (auto passed = reopen_all(before, config_.worker.socket); !passed.ok()) return passed;
  }
  GenerationPorts next{generation, before.given, before.offered, {}, command, is_untried};
  const bool starts_afresh = is_new_command && needs_own_ports;
  if (auto bound = starts_afresh ? bind_first_ports(next) : replace_used_ports(next, overlaps, own_port); !bound.ok()) {
    return bound;
  }
  for (ServiceSocket& socket : next.given) socket.before_worker();
  next.used = next.given;
  all_.push_back(std::move(next));
  return {};
}

Result<void> ServicePorts::replace_used_ports(GenerationPorts& next, bool overlaps, bool own_port) const {
  const GenerationPorts& before = serving();
  const bool moves = overlaps && renewal_way() == task::RenewalWay::kNewPort;
  for (std::size_t i = 0; i < size(); ++i) {
    // If the previous worker ignored its inherited socket, give the next worker a fresh socket. The old socket's accept
    // queue still holds shoal's unanswered probe connections.
    const bool is_new = next.given[i].is_passed() ? (moves && own_port) || !before.used[i].is_passed() : moves;
    if (!is_new) continue;
    if (auto bound = bind_anew(i, next.given[i]); !bound.ok()) return bound;
  }
  if (next.offered && !next.given[0].is_passed()) {
    next.offered = next.given[0];
  } else if (next.offered && overlaps) {
    return bind_anew(0, *next.offered);
  }
  return {};
}

Result<void> ServicePorts::reopen(ServiceSocket& socket, config::WorkerSocket how, bool is_gated) {
  decoys_.erase(socket.bound().port);
  return socket.reopen_as(how, is_gated);
}

Result<void> ServicePorts::reopen_all(GenerationPorts& ports, config::WorkerSocket how) {
  Result<void> result;
  for (std::size_t i = 0; i < ports.given.size(); ++i) {
    if (auto opened = reopen(ports.given[i], how, needs_gate(i)); !opened.ok()) result = std::move(opened);
  }
  ports.used = ports.given;
  if (ports.generation == serving_) std::copy(ports.used.begin(), ports.used.end(), sockets_.begin());
  return result;
}

Result<void> ServicePorts::reserve_instead(std::uint32_t generation, config::WorkerSocket how, bool may_choose) {
  GenerationPorts& ports = all_[index_of(generation)];
  // If the serving generation has the same sockets, its copies must be closed too.
  GenerationPorts& owner = ports.given[0].bound() == serving().given[0].bound() ? all_[index_of(serving_)] : ports;
  Result<void> reserved = reopen_all(owner, how);
  for (ServiceSocket& socket : owner.given) socket.before_worker();
  ports.given = ports.used = owner.given;
  ports.offered = may_choose && ports.offered ? std::optional(ports.given[0]) : std::nullopt;
  return reserved;
}

void ServicePorts::on_candidates(std::uint32_t generation, std::vector<std::uint16_t> numbers) {
  if (GenerationPorts* const ports = find(generation)) ports->candidates = std::move(numbers);
}

void ServicePorts::on_ready(std::uint32_t generation, const ServiceSocket& first) {
  GenerationPorts* const ports = find(generation);
  if (ports == nullptr) return;
  ports->was_ready = true;
  ports->used[0] = first;
  settle();
}

void ServicePorts::on_gone(std::uint32_t generation) {
  if (GenerationPorts* const ports = find(generation)) ports->is_gone = true;
  settle();
}

void ServicePorts::serve(std::uint32_t generation) {
  const GenerationPorts* const ports = find(generation);
  if (generation == serving_ || ports == nullptr || ports->given.empty()) return;
  serving_ = generation;
  settle();
}

void ServicePorts::release(std::uint32_t generation) {
  if (GenerationPorts* const ports = find(generation)) ports->is_released = true;
  settle();
}

bool ServicePorts::is_over(const GenerationPorts& ports) const { return ports.is_gone && ports.generation != serving_; }

bool ServicePorts::is_needed(const ServiceSocket& socket) const {
  const auto is_same = [&socket](const ServiceSocket& other) { return other.bound() == socket.bound(); };
  return std::any_of(all_.begin(), all_.end(), [&](const GenerationPorts& ports) {
    return !is_over(ports) &&
           (std::any_of(ports.given.begin(), ports.given.end(), is_same) || (ports.offered && is_same(*ports.offered)));
  });
}

/// Closes the sockets of a worker that has exited. Ports that HAProxy may still use stay bound without listening, so
/// that they refuse connections.
void ServicePorts::retire(GenerationPorts& ports) {
  if (!ports.was_ready || ports.source() == task::PortSource::kOwn || is_needed(ports.used[0])) {
    ports.is_released = true;
  }
  ports.given.clear();
  ports.offered.reset();
  for (ServiceSocket& socket : ports.used) {
    if (ports.is_released || socket.how() == config::WorkerSocket::kReserve) continue;
    // This can fail if another program has already taken the port.
    static_cast<void>(reopen(socket, config::WorkerSocket::kReserve));
  }
}

void ServicePorts::settle() {
  std::copy(serving().used.begin(), serving().used.end(), sockets_.begin());
  for (std::size_t i = 0; i < all_.size();) {
    GenerationPorts& ports = all_[i];
    if (is_over(ports) && !ports.given.empty()) retire(ports);
    if (is_over(ports) && (ports.is_released || all_.size() > kGenerationsKept)) {
      all_.erase(all_.begin() + static_cast<std::ptrdiff_t>(i));
    } else {
      ++i;
    }
  }
}

std::size_t ServicePorts::index_of(std::uint32_t generation) const {
  std::size_t of_serving = 0;
  for (std::size_t i = 0; i < all_.size(); ++i) {
    if (all_[i].generation == generation) return i;
    if (all_[i].generation == serving_) of_serving = i;
  }
  return of_serving;
}

GenerationPorts* ServicePorts::find(std::uint32_t generation) {
  GenerationPorts& ports = all_[index_of(generation)];
  return ports.generation == generation ? &ports : nullptr;
}

}  // namespace shoal::app
