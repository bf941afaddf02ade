#include "reactor/connection_block.h"

#include <doctest/doctest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "reactor/listener.h"
#include "reactor/socket_address.h"

namespace shoal::reactor::connection_block_test {
namespace {

OwnedFd begin_connect(const Endpoint& to) {
  OwnedFd fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const SocketAddress address = to_socket_address(to, AF_INET);
  static_cast<void>(::connect(fd.get(), address.get(), address.size));
  return fd;
}

bool becomes(const OwnedFd& fd, short event, int within_ms) {
  pollfd watched{fd.get(), event, 0};
  return ::poll(&watched, 1, within_ms) == 1 && watched.revents == event;
}

}  // namespace

TEST_CASE("a blocked listener takes no new connection, and the ones that it has go on") {
  auto listener = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 16);
  REQUIRE(listener.ok());
  const OwnedFd client = begin_connect(listener->bound);
  REQUIRE(becomes(client, POLLOUT, 5000));
  ConnectionBlock block;
  REQUIRE(block.add(listener->fd.get()));
  CHECK_FALSE(becomes(begin_connect(listener->bound), POLLOUT, 50));
  const OwnedFd server(::accept(listener->fd.get(), nullptr, nullptr));
  REQUIRE(::write(client.get(), "x", 1) == 1);
  CHECK(becomes(server, POLLIN, 5000));

  block.suspend(true);
  CHECK(becomes(begin_connect(listener->bound), POLLOUT, 5000));
  block.suspend(false);
  CHECK_FALSE(becomes(begin_connect(listener->bound), POLLOUT, 50));
  block.clear();
  CHECK(becomes(begin_connect(listener->bound), POLLOUT, 5000));
  CHECK_FALSE(block.add(-1));
  CHECK_FALSE(block.add(::getpid(), -1));
}

}  // namespace shoal::reactor::connection_block_test
