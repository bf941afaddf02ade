// The kernel's tables of TCP sockets, as /proc shows them. A socket that is bound and neither listens nor is connected
// stands in none of them.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/time.h"

namespace shoal::reactor {

struct TcpSocket {
  Endpoint local;
  bool listens = false;  // Else a connection; those that wait for their last packets (TIME_WAIT) among them.
  bool is_open = false;  // A connection whose own side is not closed: a request may be under way, or wait to be taken.
  uid_t user = 0;        // Who made it.
  ino_t inode = 0;       // 0 = nobody's: not accepted yet, or TIME_WAIT.
};

/// Calls `f` with each socket of the tables tcp and tcp6 in `net`, which is "/proc/net" or "/proc/PID/net"; false ends
/// that table. Listening sockets come first. Tables that cannot be read are empty.
void each_tcp_socket(const std::string& net, const std::function<bool(const TcpSocket&)>& f);

struct PortListener {
  IpAddress address;
  ino_t inode = 0;
  bool is_v6_only = false;  // False where the kernel does not tell.

  /// Returns true if a socket that is bound like this one accepts connections to the local address `to`.
  [[nodiscard]] bool takes(const IpAddress& to) const;
};
/// Where one server listens on a port, which others may have at other addresses. Empty stands for all addresses.
using Binds = std::vector<PortListener>;
/// Calls `f` with each socket of this network namespace that listens on the port. False when that cannot be found out.
[[nodiscard]] bool each_listener_at(std::uint16_t port, const std::function<void(const PortListener&)>& f);
/// Returns a number that changes when a TCP socket of this network namespace starts or stops listening.
[[nodiscard]] std::uint64_t digest_of_listeners();

enum class Connections : std::uint8_t {
  kNone,  // Nobody is connected to that port of this host, accepted or not: no request can be under way there.
  kSome,  // Idle ones that a client keeps for later count too: nothing tells them from a slow request.
  kUnknown,
};
/// REQUIRES: somebody listens on the port. Where the tables do not show that, they cannot be read.
[[nodiscard]] Connections connections_at(std::uint16_t port, const Binds& binds);

/// What the kernel tells of a connection that is open on our side: its tcp_info.
struct TcpConnection {
  std::uint64_t id = 0;  // Of this connection alone, as long as the host runs.
  Endpoint local;
  IpAddress peer;
  ino_t inode = 0;  // 0 = not accepted yet.
  bool peer_closed = false;
  std::uint64_t received = 0;          // Bytes of the peer's, ever.
  std::uint32_t packets_received = 0;  // Those with data.
  std::uint32_t packets_sent = 0;
  std::uint32_t unread = 0;   // Bytes that nobody here has read.
  std::uint32_t unsent = 0;   // Bytes that the peer has not acknowledged.
  Duration since_received{};  // Since the last packet with data came,
  Duration since_sent{};      // and went,
  Duration since_acked{};     // and anything came that acknowledged.
};
/// Calls `f` with each connection to the port at one of `binds`, accepted or not; false ends it. Gives false when the
/// kernel does not tell.
[[nodiscard]] bool each_connection_at(std::uint16_t port, const Binds& binds,
                                      const std::function<bool(const TcpConnection&)>& f);

}  // namespace shoal::reactor
