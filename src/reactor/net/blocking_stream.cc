#include "reactor/net/blocking_stream.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>

#include "reactor/socket_address.h"

namespace shoal::reactor {

bool BlockingStream::connect(const Endpoint& to, Duration most) {
  deadline_ = age() + most;
  has_timed_out_ = false;
  const int family = family_of(to.addr), on = 1;
  fd_.reset(::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!fd_.open()) return false;
  ::setsockopt(fd_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const SocketAddress address = to_socket_address(to, family);
  if (::connect(fd_.get(), address.get(), address.size) == 0) return true;
  int failure = 0;
  socklen_t size = sizeof failure;
  return errno == EINPROGRESS && wait_for(POLLOUT) &&
         ::getsockopt(fd_.get(), SOL_SOCKET, SO_ERROR, &failure, &size) == 0 && failure == 0;
}

bool BlockingStream::send(Bytes bytes) {
  while (!bytes.empty() && wait_for(POLLOUT)) {
    const ssize_t size = ::send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (size < 0 && errno != EAGAIN && errno != EINTR) break;
    if (size > 0) bytes = bytes.subspan(static_cast<std::size_t>(size));
  }
  return bytes.empty();
}

std::size_t BlockingStream::receive(MutableBytes to) {
  while (wait_for(POLLIN)) {
    const ssize_t size = ::recv(fd_.get(), to.data(), to.size(), 0);
    if (size >= 0) return static_cast<std::size_t>(size);
    if (errno != EAGAIN && errno != EINTR) break;
  }
  return 0;
}

IpAddress BlockingStream::local_address() const { return bound_endpoint(fd_.get()).addr; }

bool BlockingStream::wait_for(short events) {
  for (Duration left{}; (left = deadline_ - age()) > Duration{};) {
    pollfd wanted{fd_.get(), events, 0};
    const int ready = ::poll(&wanted, 1, static_cast<int>(to_ms(left)) + 1);
    if (ready > 0) return true;
    if (ready < 0 && errno != EINTR) return false;
  }
  has_timed_out_ = true;
  return false;
}

}  // namespace shoal::reactor
