// ConnectionBlock makes listening sockets drop new connections without affecting established ones. A new client's
// connect times out, as if the host were down.
//
// Where possible, we attach a socket filter that drops SYNs. Newer kernels require CAP_NET_ADMIN for that, and MPTCP
// sockets do not support it. The unprivileged fallback is a "sink": a second listener on the same port (SO_REUSEPORT)
// to which we steer every SYN. The sink requires a TCP MD5 signature, so the kernel drops the unsigned SYNs. We cannot
// require the signature on the real listener, because that would also break handshakes in progress, whose clients have
// already sent their requests.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/endpoint.h"
#include "base/result.h"
#include "reactor/fd.h"

namespace shoal::reactor {

/// Duplicates a descriptor of another process. This requires Linux 5.6 and permission to ptrace that process.
Result<OwnedFd> copy_descriptor(pid_t pid, int its_descriptor);

/// Turns TCP MD5 signatures on or off for all peers, which needs no privileges. A listener with them silently drops
/// unsigned connections, and a client with them signs its packets. The key is no secret: it only tells shoal's own
/// connections from all others. Returns false if the kernel lacks the option.
bool set_signature(int socket, int family, bool is_on);

/// Opens a socket that takes the new connections to `at` away from `listeners`, and drops them. `listeners` must hold
/// every socket that listens on that port at a wildcard address without SO_REUSEPORT.
Result<OwnedFd> open_decoy(const Endpoint& at, std::span<const int> listeners);

/// Makes a listener refuse all connections that are not for a loopback address, for good. Returns false if the kernel
/// is older than 5.7, or if the listener has SO_REUSEPORT, because later listeners could no longer share its load.
[[nodiscard]] bool confine_to_loopback(int listener);

class ConnectionBlock {
 public:
  ConnectionBlock() = default;
  ConnectionBlock(const ConnectionBlock&) = delete;
  ConnectionBlock& operator=(const ConnectionBlock&) = delete;
  ~ConnectionBlock() { clear(); }

  /// Blocks new connections to `listener`, a descriptor in this process. If several listeners share an address, the
  /// caller must add them all.
  Result<void> add(int listener);
  /// Lets through the connections that come from this source port, in place of any earlier exemption. All other
  /// connections stay blocked.
  void exempt(std::optional<std::uint16_t> source_port);
  /// Ends the block, and closes our copies of the listeners.
  void clear();
  /// Makes the block irreversible: exempt() and clear() cannot lift it, and it lasts at least as long as this object.
  /// Also closes our copies of the listeners.
  void make_final();

 private:
  struct Blocked {
    OwnedFd listener;
    OwnedFd sink;             // There is no sink if a socket filter is used instead.
    unsigned sink_index = 0;  // This is the sink's index in the SO_REUSEPORT group.
    int reused_port = 0;      // This saves the listener's original SO_REUSEPORT value.
  };

  Result<void> add_sink(Blocked& blocked) const;

  std::vector<Blocked> blocked_;
  std::vector<OwnedFd> final_sinks_;
};

}  // namespace shoal::reactor
