#include "app/task/port_closer.h"

#include <algorithm>
#include <cerrno>

#include "config/closed_addresses.h"
#include "config/private_ranges.h"
#include "reactor/net/connection_block.h"
#include "reactor/process/worker_sockets.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// The kernel does not report a new listener, which is open until the next look. Most listeners appear soon after a
// worker has started or has closed the previous one, so the pause is a fraction of the time since then.
constexpr Duration kCloserPauseMin = 10ms;
constexpr Duration kCloserPauseMax = 1s;
constexpr int kCloserPauseShare = 50;
constexpr Duration kCloserRetryPause = 10s;
// Each decoy costs a descriptor, and a process usually may have 1,024.
constexpr std::size_t kDecoysOfPortMax = 64;

bool any_takes(const reactor::Binds& listeners, const IpAddress& address) {
  return std::any_of(listeners.begin(), listeners.end(), [&](const auto& one) { return one.takes(address); });
}

bool has_inode(const reactor::Binds& listeners, ino_t inode) {
  return std::any_of(listeners.begin(), listeners.end(), [inode](const auto& one) { return one.inode == inode; });
}

bool has_decoy(const std::vector<Decoy>& decoys, const IpAddress& address) {
  return std::any_of(decoys.begin(), decoys.end(), [&](const Decoy& decoy) { return decoy.address == address; });
}

bool binds_exactly(const reactor::Binds& listeners, const IpAddress& address) {
  return std::any_of(listeners.begin(), listeners.end(),
                     [&](const auto& one) { return same_host(one.address, address); });
}

}  // namespace

PortCloser::PortCloser(const TaskParts& task)
    : task_(task),
      events_(
          task.loop, [this] { advertised_at(advertised_); }, [this] { hurry(); }),
      timer_(task.loop, [this] {
        if (!hears_of_addresses_) read_addresses();
        look();
      }) {}

void PortCloser::advertised_at(const IpAddress& address) {
  if (closed_.empty()) hears_of_addresses_ = events_.watch_addresses();
  advertised_ = address;
  read_addresses();
  retry_at_ = {};
  look();
}

void PortCloser::hurry() {
  if (closed_.empty()) return;
  hurried_at_ = task_.loop.now();
  retry_at_ = {};
  look();
}

void PortCloser::read_addresses() {
  std::vector<IpAddress> host;
  const Result<std::vector<Interface>> interfaces = reactor::interfaces();
  if (interfaces.ok()) {
    for (const Interface& one : interfaces.value()) host.push_back(one.addr);
  } else {
    hears_of_addresses_ = false;
    if (reactor::is_resource_error(interfaces.error()) && !closed_.empty()) return;
    host = reactor::default_route_addresses();  // A unit's RestrictAddressFamilies can forbid netlink.
  }
  closed_.clear();
  for (const config::Service& service : task_.config.task.services) {
    closed_.push_back(config::closed_addresses(task_.config, service, advertised_, host));
  }
}

void PortCloser::look() {
  const Instant now = task_.loop.now();
  std::vector<LivePort> ports = task_.services.sockets().live_ports();
  std::erase_if(ports, [this](const LivePort& port) { return closed_[port.service].empty(); });
  const auto is_over = [&ports](const auto& entry) {
    return std::none_of(ports.begin(), ports.end(), [&](const LivePort& port) { return port.number == entry.first; });
  };
  std::erase_if(task_.services.sockets().decoys(), is_over);
  std::erase_if(leaks_, is_over);
  seen_.clear();
  for (const LivePort& port : ports) look_at(port);
  if (now >= retry_at_) retry_at_ = now + kCloserRetryPause;
  std::erase_if(confined_, [this](ino_t inode) { return !seen_.contains(inode); });
  const Duration pause =
      std::clamp<Duration>((now - hurried_at_) / kCloserPauseShare, kCloserPauseMin, kCloserPauseMax);
  if (!ports.empty()) return timer_.at(now + pause, pause / 2);
  timer_.at(hears_of_addresses_ ? kNever : now + kCloserPauseMax, kCloserPauseMax);
}

void PortCloser::look_at(const LivePort& port) {
  Opening opening = opening_of(port);
  if (opening.addresses.empty()) return static_cast<void>(leaks_.erase(port.number));
  if (leaks_.contains(port.number) && task_.loop.now() < retry_at_) return;
  const Result<void> closed = close(port, opening);
  if (port.is_candidate) return;
  // A failure means nothing if the listener has gone meanwhile, or has been closed by other means.
  Opening left = closed.ok() ? Opening{} : opening_of(port);
  std::erase_if(left.listeners, [&](const auto& one) { return !has_inode(opening.listeners, one.inode); });
  std::erase_if(left.addresses, [&](const IpAddress& address) { return !any_takes(left.listeners, address); });
  if (left.addresses.empty()) return static_cast<void>(leaks_.erase(port.number));
  report(port, left, closed.error());
}

PortCloser::Opening PortCloser::opening_of(const LivePort& port) {
  std::vector<Decoy>& decoys = task_.services.sockets().decoys()[port.number];
  const std::vector<IpAddress>& closed = closed_[port.service];
  Opening opening;
  const bool is_known = reactor::each_listener_at(port.number, [&](const reactor::PortListener& listener) {
    seen_.insert(listener.inode);
    const auto is_it = [&](const Decoy& decoy) { return reactor::inode_of(decoy.fd.get()) == listener.inode; };
    if (confined_.contains(listener.inode) || std::any_of(decoys.begin(), decoys.end(), is_it)) return;
    const auto is_taken = [&](const IpAddress& address) { return listener.takes(address); };
    if (std::any_of(closed.begin(), closed.end(), is_taken)) opening.listeners.push_back(listener);
  });
  if (!is_known) return {};
  std::erase_if(decoys, [&](const Decoy& decoy) {
    return std::find(closed.begin(), closed.end(), decoy.address) == closed.end() ||
           !any_takes(opening.listeners, decoy.address);
  });
  for (const IpAddress& address : closed) {
    const bool is_covered = has_decoy(decoys, address) && !binds_exactly(opening.listeners, address);
    if (any_takes(opening.listeners, address) && !is_covered) opening.addresses.push_back(address);
  }
  return opening;
}

std::vector<reactor::OwnedFd> PortCloser::copy_listeners(const LivePort& port, Opening& opening,
                                                         std::optional<Error>& failure) const {
  std::vector<pid_t> processes;
  for (const std::uint32_t generation : task_.services.sockets().generations()) {
    const std::vector<pid_t> more = task_.workers.processes_of(generation);
    processes.insert(processes.end(), more.begin(), more.end());
  }
  const reactor::WorkerSockets sockets(processes);
  // A listener of another program counts if it gets the task's requests, as that of `docker run -p` does.
  std::erase_if(opening.listeners, [&](const reactor::PortListener& one) {
    const bool is_served = port.is_served && one.takes(advertised_);
    return processes.empty() || (sockets.holds(one.inode) == reactor::Holds::kNo && !is_served);
  });
  std::vector<reactor::OwnedFd> copies;
  for (const reactor::ListeningSocket& listener : sockets.listeners(0)) {
    if (listener.at.port != port.number || listener.descriptor < 0) continue;
    Result<reactor::OwnedFd> copy = reactor::copy_descriptor(listener.pid, listener.descriptor);
    if (!copy.ok()) {
      failure = copy.error();
    } else if (has_inode(opening.listeners, reactor::inode_of(copy->get()))) {
      copies.push_back(std::move(*copy));
    }
  }
  if (!failure && copies.size() < opening.listeners.size()) {
    failure = Error{EACCES, "the socket belongs to a process that shoal may not inspect, or did not start"};
  }
  return copies;
}

Result<void> PortCloser::close(const LivePort& port, Opening& opening) {
  if (task_.config.task.attach) return Error{0, "shoal does not change an attached server"};
  std::optional<Error> uncopied;
  std::vector<reactor::OwnedFd> copies;
  std::vector<int> listeners;
  if (port.passed >= 0) {
    listeners.push_back(port.passed);
  } else {
    copies = copy_listeners(port, opening, uncopied);
  }
  // Binding a socket to loopback cannot be undone, so a mere candidate gets decoys.
  const bool is_local =
      !port.is_candidate && config::is_for_loopback(task_.config, task_.config.task.services[port.service]);
  for (const reactor::OwnedFd& copy : copies) {
    events_.watch_close(copy.get());
    if (is_local && reactor::confine_to_loopback(copy.get())) {
      confined_.insert(reactor::inode_of(copy.get()));
    } else {
      listeners.push_back(copy.get());
    }
  }
  std::erase_if(opening.listeners, [this](const auto& one) { return confined_.contains(one.inode); });
  std::vector<Decoy>& decoys = task_.services.sockets().decoys()[port.number];
  Result<void> result;
  for (const IpAddress& address : opening.addresses) {
    if (!any_takes(opening.listeners, address)) continue;
    if (binds_exactly(opening.listeners, address)) {
      result = Error{0, "the worker binds that very address"};
    } else if (has_decoy(decoys, address)) {
      continue;
    } else if (decoys.size() == kDecoysOfPortMax) {
      result = Error{0, "the host has too many addresses"};
    } else if (Result<reactor::OwnedFd> decoy = reactor::open_decoy({address, port.number}, listeners); decoy.ok()) {
      // This succeeds even without copies if the worker has set SO_REUSEPORT itself.
      decoys.push_back({address, std::move(*decoy)});
    } else {
      result = uncopied.value_or(decoy.error());
    }
  }
  return result;
}

void PortCloser::report(const LivePort& port, const Opening& opening, const Error& error) {
  const config::Config& config = task_.config;
  // The process that had the socket may just have ended, and left it to its children.
  const bool may_pass = reactor::is_resource_error(error) || error.code == ESRCH || error.code == EBADF;
  const auto is_public = [](const IpAddress& address) { return config::is_public(address); };
  const auto exposed = std::find_if(opening.addresses.begin(), opening.addresses.end(), is_public);
  const Endpoint place{exposed != opening.addresses.end() ? *exposed : opening.addresses.front(), port.number};
  const Leak leak{
      .service = port.service,
      .generation = port.generation,
      .trouble = status::open_port_trouble(config, config.task.services[port.service], place, error.message),
      .is_refusable = exposed != opening.addresses.end() && !may_pass && !config.task.attach};
  const bool is_news = std::exchange(leaks_[port.number], leak).trouble.seen != leak.trouble.seen;
  // A refusal has a message of its own.
  if (!is_news || objection(backends_of(config.task)) != nullptr || task_.supervisor.is_stopping()) return;
  task_.log.warn("the worker listens outside loopback, so clients can bypass the proxy",
                 {{"listens_on", to_text(place)}, {"reason", leak.trouble.seen}, {"fix", leak.trouble.fix}});
}

std::vector<status::WorkerTrouble> PortCloser::troubles() const {
  std::vector<status::WorkerTrouble> out;
  for (const auto& [port, leak] : leaks_) out.push_back(leak.trouble);
  return out;
}

const PortCloser::Leak* PortCloser::objection(const std::vector<config::TaskBackend>& backends) const {
  if (!task_.config.task.refuses_unsafe_port) return nullptr;
  for (const auto& [port, leak] : leaks_) {
    for (const config::TaskBackend& backend : backends) {
      if (leak.is_refusable && backend.service == leak.service && backend.routes.is_protected()) return &leak;
    }
  }
  return nullptr;
}

}  // namespace shoal::app
