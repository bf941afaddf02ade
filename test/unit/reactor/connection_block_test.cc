#include "reactor/net/connection_block.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "reactor/net/listener.h"
#include "reactor/socket_address.h"
#include "support/skip.h"
#include "without_capabilities.h"

namespace shoal::reactor::connection_block_test {
namespace {

void begin_connect(const OwnedFd& fd, const Endpoint& to) {
  REQUIRE(::fcntl(fd.get(), F_SETFL, O_NONBLOCK) == 0);
  const SocketAddress address = to_socket_address(to, family_of(to.addr));
  static_cast<void>(::connect(fd.get(), address.get(), address.size));
}

OwnedFd begin_connect(const Endpoint& to) {
  OwnedFd fd(::socket(family_of(to.addr), SOCK_STREAM | SOCK_CLOEXEC, 0));
  begin_connect(fd, to);
  return fd;
}

bool becomes(const OwnedFd& fd, short event, int within_ms) {
  pollfd watched{fd.get(), event, 0};
  return ::poll(&watched, 1, within_ms) == 1 && watched.revents == event;
}

bool connects(const Endpoint& to) { return becomes(begin_connect(to), POLLOUT, 5000); }

bool is_silent(const Endpoint& to) {
  const OwnedFd client = begin_connect(to);
  pollfd watched{client.get(), POLLOUT, 0};
  return ::poll(&watched, 1, 10) == 0;
}

void check_block(const OwnedFd& listener, const IpAddress& host) {
  const Endpoint to{host, bound_endpoint(listener.get()).port};
  const OwnedFd queued = begin_connect(to);
  REQUIRE(becomes(listener, POLLIN, 5000));
  const int seconds = 60;  // TCP_DEFER_ACCEPT keeps the next connection half-open until its client sends a byte.
  REQUIRE(::setsockopt(listener.get(), IPPROTO_TCP, TCP_DEFER_ACCEPT, &seconds, sizeof seconds) == 0);
  const OwnedFd half_open = begin_connect(to);
  REQUIRE(becomes(half_open, POLLOUT, 5000));

  ConnectionBlock block;
  REQUIRE(block.add(listener.get()).ok());
  CHECK(is_silent(to));
  for (const OwnedFd* client : {&queued, &half_open}) {
    REQUIRE(::write(client->get(), "x", 1) == 1);
    REQUIRE(becomes(listener, POLLIN, 5000));
    CHECK(becomes(OwnedFd(::accept(listener.get(), nullptr, nullptr)), POLLIN, 5000));
  }
  Result<OwnedFd> exempted = bind_socket({host, 0}, {});
  REQUIRE(exempted.ok());
  block.exempt(bound_endpoint(exempted->get()).port);
  CHECK(is_silent(to));
  begin_connect(*exempted, to);
  CHECK(becomes(*exempted, POLLOUT, 5000));
  block.exempt(std::nullopt);
  CHECK(is_silent(to));
  block.clear();
  CHECK(connects(to));
  REQUIRE(block.add(listener.get()).ok());
  block.make_final();
  block.clear();
  CHECK(is_silent(to));
}

}  // namespace

TEST_CASE("a blocked listener keeps its decoy, which closes one address until it is removed") {
  const WithoutCapabilities unprivileged;
  auto listener = listen_service({IpAddress::v4(0, 0, 0, 0), 0}, 16);
  REQUIRE(listener.ok());
  const Endpoint closed{IpAddress::v4(127, 0, 0, 2), listener->bound.port};
  const Endpoint other{IpAddress::v4(127, 0, 0, 1), closed.port};
  CHECK_FALSE(open_decoy(closed, {}).ok());
  const int fd = listener->fd.get();
  Result<OwnedFd> decoy = open_decoy(closed, {&fd, 1});
  REQUIRE(decoy.ok());
  ConnectionBlock block;
  REQUIRE(block.add(fd).ok());
  CHECK(is_silent(other));
  block.clear();
  CHECK(connects(other));
  CHECK(is_silent(closed));
  decoy->reset();
  CHECK(connects(closed));
}

TEST_CASE("a blocked listener takes no new connection, and the ones that it has go on") {
  std::optional<WithoutCapabilities> unprivileged;
  SUBCASE("with the capabilities of the test") {}
  SUBCASE("without any") { unprivileged.emplace(); }
  auto listener = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 16);
  REQUIRE(listener.ok());
  check_block(listener->fd, listener->bound.addr);
  CHECK_FALSE(ConnectionBlock().add(-1).ok());
  CHECK_FALSE(copy_descriptor(::getpid(), -1).ok());
}

TEST_CASE("a listener on [::] is blocked for each IP version that it takes") {
  const WithoutCapabilities unprivileged;
  IpAddress host = IpAddress::parse("::1").value();
  if (!bind_socket({host, 0}, {}).ok()) return skip_test("no IPv6");
  BindOptions options{.reuse_address = true};
  SUBCASE("IPv4") { host = IpAddress::v4(127, 0, 0, 1); }
  SUBCASE("IPv6") {}
  SUBCASE("IPv6 alone") { options.families = Families::kOwnOnly; }
  auto listener = bind_socket({IpAddress::parse("::").value(), 0}, options);
  REQUIRE(listener.ok());
  REQUIRE(::listen(listener->get(), 16) == 0);
  check_block(*listener, host);
}

TEST_CASE("listeners that share a port stay blocked while they close one by one") {
  const WithoutCapabilities unprivileged;
  Endpoint at{IpAddress::v4(127, 0, 0, 1), 0};
  std::array<OwnedFd, 3> listeners;
  for (OwnedFd& listener : listeners) {
    listener.reset(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int on = 1;
    const SocketAddress address = to_socket_address(at, AF_INET);
    REQUIRE(::setsockopt(listener.get(), SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) == 0);
    REQUIRE(::bind(listener.get(), address.get(), address.size) == 0);
    REQUIRE(::listen(listener.get(), 16) == 0);
    at = bound_endpoint(listener.get());
  }
  ConnectionBlock block;
  for (const OwnedFd& listener : listeners) REQUIRE(block.add(listener.get()).ok());
  block.make_final();
  for (OwnedFd& listener : listeners) {
    for (int i = 0; i < 8; ++i) CHECK(is_silent(at));
    listener.reset();
  }
}

}  // namespace shoal::reactor::connection_block_test
