#include "reactor/net/tcp_table.h"

#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <vector>

#include "reactor/fd.h"
#include "reactor/net/listener.h"

namespace shoal::reactor::tcp_table_test {
namespace {

OwnedFd client_of(std::uint16_t port, std::uint8_t host = 1) {
  OwnedFd fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_port = htons(port);
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + host);
  REQUIRE(::connect(fd.get(), reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0);
  return fd;
}

TEST_CASE("a port has connections from the client's connect until the server's end is closed") {
  auto listener = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 16);
  REQUIRE(listener.ok());
  const std::uint16_t port = listener->bound.port;
  CHECK(connections_at(port, {}) == Connections::kNone);
  OwnedFd client = client_of(port);
  CHECK(connections_at(port, {}) == Connections::kSome);  // A connection counts even before the server accepts it.
  OwnedFd server(::accept(listener->fd.get(), nullptr, nullptr));
  CHECK(connections_at(port, {}) == Connections::kSome);
  REQUIRE(::shutdown(client.get(), SHUT_WR) == 0);
  CHECK(connections_at(port, {}) == Connections::kSome);  // A half-closed client may still expect a response.
  server.reset();
  client.reset();
  CHECK(connections_at(port, {}) == Connections::kNone);
}

TEST_CASE("the kernel tells what waits to be read on a connection, and since when") {
  auto listener = listen_service({IpAddress::v4(127, 0, 0, 1), 0}, 16);
  REQUIRE(listener.ok());
  const std::uint16_t port = listener->bound.port;
  std::vector<TcpConnection> seen;
  const auto look = [&] {
    seen.clear();
    REQUIRE(each_connection_at(port, {}, [&](const TcpConnection& one) {
      seen.push_back(one);
      return true;
    }));
    return seen.size();
  };
  CHECK(look() == 0);  // The listening socket does not count as a connection.
  OwnedFd client = client_of(port);
  OwnedFd server(::accept(listener->fd.get(), nullptr, nullptr));
  REQUIRE(look() == 1);
  CHECK(seen[0].received == 0);
  const std::uint64_t id = seen[0].id;
  REQUIRE(::send(client.get(), "hello", 5, 0) == 5);
  REQUIRE(look() == 1);
  CHECK(seen[0].id == id);
  CHECK(seen[0].received == 5);
  CHECK(seen[0].unread == 5);
  char read[8];
  REQUIRE(::recv(server.get(), read, sizeof read, 0) == 5);
  REQUIRE(look() == 1);
  CHECK(seen[0].unread == 0);
  CHECK(seen[0].since_received <= 10s);
  REQUIRE(::shutdown(client.get(), SHUT_WR) == 0);
  REQUIRE(look() == 1);
  CHECK(seen[0].unread == 0);  // The client's FIN does not count as unread data.
  OwnedFd another = client_of(port);
  int calls = 0;
  CHECK(each_connection_at(port, {}, [&calls](const TcpConnection&) { return ++calls > 1; }));
  CHECK(calls == 1);  // The iteration stopped because the first call returned false.
}

TEST_CASE("a listener takes its own address, and a wildcard those of its families") {
  const auto takes = [](const char* bound, const char* to, bool is_v6_only = false) {
    return PortListener{*IpAddress::parse(bound), 0, is_v6_only}.takes(*IpAddress::parse(to));
  };
  CHECK(takes("10.0.0.1", "::ffff:10.0.0.1"));
  CHECK(takes("::ffff:10.0.0.1", "10.0.0.1"));
  CHECK_FALSE(takes("10.0.0.1", "10.0.0.2"));
  CHECK_FALSE(takes("fd00::1", "fd00::2"));
  CHECK(takes("0.0.0.0", "::ffff:10.0.0.1"));
  CHECK_FALSE(takes("0.0.0.0", "fd00::1"));
  CHECK(takes("::", "10.0.0.1"));
  CHECK(takes("::", "fd00::1", true));
  CHECK_FALSE(takes("::", "10.0.0.1", true));
}

TEST_CASE("connections to the same port at another address are somebody else's") {
  const IpAddress mine = IpAddress::v4(127, 0, 0, 2);
  const IpAddress theirs = IpAddress::v4(127, 0, 0, 3);
  auto listener = listen_service({mine, 0}, 16);
  REQUIRE(listener.ok());
  const std::uint16_t port = listener->bound.port;
  auto neighbour = listen_service({theirs, port}, 16);
  REQUIRE(neighbour.ok());
  const OwnedFd client = client_of(port, 3);
  const auto count = [port](const Binds& binds) {
    int seen = 0;
    REQUIRE(each_connection_at(port, binds, [&](const TcpConnection&) { return ++seen > 0; }));
    return seen;
  };
  CHECK(count({{mine}}) == 0);
  CHECK(count({{mine}, {theirs}}) == 1);
  CHECK(count({}) == 1);
  CHECK(connections_at(port, {{mine}}) == Connections::kNone);
  CHECK(connections_at(port, {{theirs}}) == Connections::kSome);

  // A closed server's lingering connections do not prevent reserving its port again, even while another server listens
  // on the same port at a different address.
  OwnedFd last_client = client_of(port, 2);
  OwnedFd(::accept(listener->fd.get(), nullptr, nullptr)).reset();
  listener->fd.reset();
  CHECK(reserve_port({mine, port}).ok());
}

TEST_CASE("nothing is known of a port on which nobody is seen to listen") {
  auto bound_only = reserve_port({IpAddress::v4(127, 0, 0, 1), 0});
  REQUIRE(bound_only.ok());
  CHECK(connections_at(bound_only->bound.port, {}) == Connections::kUnknown);
}

}  // namespace
}  // namespace shoal::reactor::tcp_table_test
