#include "reactor/net/listener.h"

#include <fcntl.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <array>
#include <cerrno>
#include <csignal>

#include "reactor/fields.h"
#include "reactor/fs/file.h"
#include "reactor/net/connection_block.h"
#include "reactor/net/tcp_table.h"
#include "reactor/socket_address.h"

namespace shoal::reactor {

namespace {

/// Somebody has just left the port: connections of his are all that keeps us from binding it.
bool only_connections_are_left(const Endpoint& local) {
  bool listener = false;
  bool connections = false;
  each_tcp_socket("/proc/net", [&](const TcpSocket& socket) {
    // A socket at another address does not matter. A wildcard may, since the table does not show IPV6_V6ONLY.
    const IpAddress& other = socket.local.addr;
    const bool overlaps = PortListener{local.addr}.takes(other) || PortListener{other}.takes(local.addr);
    if (socket.local.port == local.port && overlaps) (socket.listens ? listener : connections) = true;
    return true;
  });
  return connections && !listener;
}

std::optional<AcceptQueue> read_accept_queue(int fd) {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || info.tcpi_state != TCP_LISTEN) return std::nullopt;
  return AcceptQueue{info.tcpi_unacked, info.tcpi_sacked};
}

/// A limit of 0 may also be the worker's own choice, so a socket with a known limit is asked.
bool kernel_reports_accept_queues() {
  static const bool reports = [] {
    Result<ServiceListener> sample = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 1);
    return sample.ok() && read_accept_queue(sample->fd.get()).value_or(AcceptQueue{}).limit > 0;
  }();
  return reports;
}

}  // namespace

Result<ServiceListener> listen_service(const Endpoint& local, int backlog, bool wants_signature) {
  Result<OwnedFd> fd = bind_socket(local, {.type = SOCK_STREAM, .reuse_address = true, .what = "the service socket"});
  if (!fd.ok()) return fd.error();
  wants_signature = wants_signature && set_signature(fd->get(), family_of(local.addr), true);
  if (::listen(fd->get(), backlog) != 0) {
    return system_error(errno, "cannot listen on " + std::string(to_text(local).view()));
  }
  const Endpoint bound = bound_endpoint(fd->get());
  return ServiceListener{std::move(*fd), bound, wants_signature};
}

Result<ServiceListener> reserve_port(const Endpoint& local) {
  BindOptions options{.type = SOCK_STREAM, .what = "the service socket"};
  Result<OwnedFd> fd = bind_socket(local, options);
  if (!fd.ok() && fd.error().code == EADDRINUSE && only_connections_are_left(local)) {
    options.reuse_address = true;
    fd = bind_socket(local, options);
  }
  if (!fd.ok()) return fd.error();
  const int on = 1;
  if (::setsockopt(fd->get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0) {
    return system_error(errno, "cannot share " + std::string(to_text(local).view()));
  }
  const Endpoint bound = bound_endpoint(fd->get());
  return ServiceListener{std::move(*fd), bound};
}

std::optional<AcceptQueue> accept_queue(int fd) {
  const std::optional<AcceptQueue> queue = read_accept_queue(fd);
  return queue && (queue->limit > 0 || kernel_reports_accept_queues()) ? queue : std::nullopt;
}

bool has_waiting_connection(int fd) {
  pollfd listener{fd, POLLIN, 0};
  return ::poll(&listener, 1, 0) == 1 && (listener.revents & POLLIN) != 0;
}

std::uint32_t reset_waiting_connections(int fd) {
  constexpr std::uint32_t kResetsMax = 65536;  // This ends the loop if clients connect faster than we reset them.
  // accept() blocks if another process takes the last connection first. That process shares the socket's flags, so we
  // cannot set O_NONBLOCK, and interrupt the call with a timer instead.
  struct sigaction interrupt {};
  struct sigaction former {};
  interrupt.sa_handler = [](int) {};
  ::sigaction(SIGALRM, &interrupt, &former);
  const itimerval every_10_ms{{0, 10'000}, {0, 10'000}};
  ::setitimer(ITIMER_REAL, &every_10_ms, nullptr);
  std::uint32_t count = 0;
  for (; count < kResetsMax && has_waiting_connection(fd); ++count) {
    const OwnedFd connection(::accept4(fd, nullptr, nullptr, SOCK_CLOEXEC));
    if (!connection.open()) break;
    const linger with_reset{1, 0};
    ::setsockopt(connection.get(), SOL_SOCKET, SO_LINGER, &with_reset, sizeof with_reset);
  }
  const itimerval off{};
  ::setitimer(ITIMER_REAL, &off, nullptr);
  ::sigaction(SIGALRM, &former, nullptr);
  return count;
}

std::uint32_t dropped_packets(int fd) {
  std::array<std::uint32_t, SK_MEMINFO_VARS> counters{};
  socklen_t size = sizeof counters;
  return ::getsockopt(fd, SOL_SOCKET, SO_MEMINFO, counters.data(), &size) == 0 ? counters[SK_MEMINFO_DROPS] : 0;
}

bool has_defer_accept(int fd) {
  int seconds = 0;
  socklen_t size = sizeof seconds;
  return ::getsockopt(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &seconds, &size) == 0 && seconds > 0;
}

bool is_nonblocking(int fd) { return fd >= 0 && (::fcntl(fd, F_GETFL) & O_NONBLOCK) != 0; }

bool is_ephemeral_port(std::uint16_t port) {
  std::uint16_t first = 32768;  // These are Linux's defaults.
  std::uint16_t last = 60999;
  if (const Result<std::string> text = read_file("/proc/sys/net/ipv4/ip_local_port_range", 64); text.ok()) {
    std::string_view rest = text.value();
    read_number(take_word(rest), first);
    read_number(take_word(rest), last);
  }
  // Tuned hosts begin the range at 1024. The usual ports of applications are still far more likely to be chosen ones.
  constexpr std::uint16_t kUsualPortsEnd = 10000;
  return port >= first && port <= last && port > kUsualPortsEnd;
}

}  // namespace shoal::reactor
