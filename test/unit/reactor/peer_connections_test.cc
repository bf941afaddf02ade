#include "reactor/net/peer_connections.h"

#include <doctest/doctest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>

#include "reactor/net/hang_ups.h"
#include "test_loop.h"

namespace shoal::reactor::peer_connections_test {
namespace {

/// Holds both ends of a loopback TCP connection. The far end can be made to drop all incoming packets.
struct Connection {
  Connection() {
    const OwnedFd listener(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* const any = reinterpret_cast<sockaddr*>(&address);
    REQUIRE(::bind(listener.get(), any, size) == 0);
    REQUIRE(::listen(listener.get(), 1) == 0);
    REQUIRE(::getsockname(listener.get(), any, &size) == 0);
    REQUIRE(::connect(near.get(), any, size) == 0);
    far = OwnedFd(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
    peer = {IpAddress::v4(127, 0, 0, 1), ntohs(address.sin_port)};
  }
  /// Makes the far end drop all packets, or accept them again. Packets are dropped by setting the far end's IP_MINTTL
  /// above the near end's TTL. Unlike a socket filter, this needs no Linux capability.
  bool set_deaf(bool is_deaf) const {
    const int sent = 64;
    const int least = is_deaf ? 255 : 0;
    return (!near.open() || ::setsockopt(near.get(), IPPROTO_IP, IP_TTL, &sent, sizeof sent) == 0) &&
           ::setsockopt(far.get(), IPPROTO_IP, IP_MINTTL, &least, sizeof least) == 0;
  }

  OwnedFd near{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  OwnedFd far;
  Endpoint peer;
};

TEST_CASE("the kernel tells what waits for a peer, and aborts only connections that do not answer") {
  TestLoop t;
  const Connection c;
  const Connection other;
  const PeerConnections fresh = connections_to(c.peer, 1min, true);
  CHECK((fresh.all == 1 && fresh.answering == 1 && fresh.aborted == 0));
  CHECK(connections_to({IpAddress::v4(127, 0, 0, 2), c.peer.port}, 1min, false).all == 0);
  const PeerConnections idle = connections_to(c.peer, 0ms, false);
  CHECK((idle.all == 1 && idle.answering == 0 && idle.stuck == 0));
  REQUIRE(c.set_deaf(true));
  REQUIRE(::send(c.near.get(), "x", 1, 0) == 1);
  for (int i = 0; i < 100 && connections_to(c.peer, 100ms, false).stuck == 0; ++i) t.run_for(100ms);
  CHECK(connections_to(c.peer, 100ms, false).stuck == 1);
  // Not every kernel supports aborting connections.
  const bool is_aborted = connections_to(c.peer, 100ms, true).aborted == 1;
  char byte = 0;
  CHECK(::recv(c.near.get(), &byte, 1, MSG_DONTWAIT) == -1);
  CHECK(errno == (is_aborted ? ECONNABORTED : EAGAIN));
  CHECK(connections_to(other.peer, 1min, false).all == 1);
}

TEST_CASE("the kernel tells what waits for a keep-alive probe's answer, and when that has come") {
  TestLoop t;
  Connection c;
  REQUIRE(c.set_deaf(true));
  HangUps hang_ups(t.loop, 1, [](HangUps::Id, std::uint32_t) { FAIL("it has ended"); });
  REQUIRE(hang_ups.add(std::move(c.near), 7, true) != 0);
  Instant since = kNever;
  const auto wait_until_quiet_is = [&](bool is_quiet) {
    for (int i = 0; i < 200 && (since != kNever) != is_quiet; ++i) {
      t.run_for(50ms);
      hang_ups.each_quiet(t.loop.now(), [&](HangUps::Id, std::uint32_t, Instant quiet_since) { since = quiet_since; });
    }
    return (since != kNever) == is_quiet;
  };
  REQUIRE(wait_until_quiet_is(true));
  CHECK(since <= t.loop.now());
  REQUIRE(c.set_deaf(false));
  CHECK(wait_until_quiet_is(false));
}

}  // namespace
}  // namespace shoal::reactor::peer_connections_test
