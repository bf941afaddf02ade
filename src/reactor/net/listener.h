// The worker's listening socket: plain and blocking, never given to the loop, since O_NONBLOCK belongs to the open
// file that the worker shares and would break its accept.
#pragma once

#include <cstdint>
#include <optional>

#include "base/endpoint.h"
#include "base/result.h"
#include "reactor/fd.h"

namespace shoal::reactor {

struct ServiceListener {
  OwnedFd fd;                    // Close-on-exec, blocking.
  Endpoint bound;                // With the port that the kernel chose where 0 was asked for.
  bool wants_signature = false;  // The socket drops every connection that is not signed (connection_block.h).
};

/// Binds and listens: SO_REUSEADDR, never SO_REUSEPORT (the kernel would hand connections to a socket nobody reads).
/// `[::]` takes v4 too. The error names the address and the likely fix. `wants_signature` has no effect on a kernel
/// without TCP MD5 signatures.
[[nodiscard]] Result<ServiceListener> listen_service(const Endpoint& local, int backlog, bool wants_signature = false);

/// Binds without listening and sets SO_REUSEADDR afterwards, so that the port stays ours until a worker that sets
/// SO_REUSEADDR itself binds it. Old connections of a worker that has gone do not keep us from it.
[[nodiscard]] Result<ServiceListener> reserve_port(const Endpoint& local);

/// How many connections wait to be accepted. From TCP_INFO, where a listening socket reports its queue's length in
/// tcpi_unacked and its limit in tcpi_sacked (seen on Linux 5 and 6).
struct AcceptQueue {
  std::uint32_t depth = 0;
  std::uint32_t limit = 0;
};
/// Nothing when `fd` is no listening TCP socket, or the kernel does not report it: gVisor has zeros there.
[[nodiscard]] std::optional<AcceptQueue> accept_queue(int fd);
/// Whether any connection waits, which every kernel tells.
[[nodiscard]] bool has_waiting_connection(int fd);
/// Resets the connections that wait to be accepted, and returns their number. Other processes may accept meanwhile.
std::uint32_t reset_waiting_connections(int fd);
/// Returns how many packets the socket has dropped, or 0 if the kernel does not tell.
[[nodiscard]] std::uint32_t dropped_packets(int fd);

/// With TCP_DEFER_ACCEPT the queue reads 0 although nobody accepts: a connection only enters it with its first byte.
[[nodiscard]] bool has_defer_accept(int fd);
/// Returns true if some process that shares the socket has set O_NONBLOCK, as an event loop does before it accepts.
[[nodiscard]] bool is_nonblocking(int fd);

/// Returns true if the port is among those that the kernel hands out to a program that asks for any port.
[[nodiscard]] bool is_ephemeral_port(std::uint16_t port);

}  // namespace shoal::reactor
