// Makes listening sockets drop new connections while those that they have go on. To a client it looks like a silent
// host: its connect times out.
//
// A socket filter does it where the kernel allows one: newer ones want CAP_NET_ADMIN for that, and MPTCP has none.
// Otherwise a sink does, without privilege: a second listener that shares the port (SO_REUSEPORT), is given every SYN,
// and drops it for lack of a TCP MD5 signature. The same demand on the real listener would also break the handshakes
// under way, whose clients have already sent their requests.
#pragma once

#include <sys/types.h>

#include <vector>

#include "base/result.h"
#include "reactor/fd.h"

namespace shoal::reactor {

/// A descriptor of another process. Takes Linux 5.6 and the right to trace that process.
Result<OwnedFd> copy_descriptor(pid_t pid, int its_descriptor);

class ConnectionBlock {
 public:
  ConnectionBlock() = default;
  ConnectionBlock(const ConnectionBlock&) = delete;
  ConnectionBlock& operator=(const ConnectionBlock&) = delete;
  ~ConnectionBlock() { clear(); }

  /// Blocks at this listener of our own. Of listeners that share an address, all must be added.
  Result<void> add(int listener);
  /// Lets connections through for a moment, or blocks them again.
  void suspend(bool is_suspended);
  /// Ends the block, and closes our copies of the listeners.
  void clear();
  /// Closes our copies of the listeners, which stay blocked for at least as long as this object lives.
  void make_final();

 private:
  struct Blocked {
    OwnedFd listener;
    OwnedFd sink;             // Not open: the listener has a filter.
    unsigned sink_index = 0;  // Among the sockets that share the address.
    int reused_port = 0;      // The listener's SO_REUSEPORT before the block.
  };

  Result<void> add_sink(Blocked& blocked) const;

  std::vector<Blocked> blocked_;
  std::vector<OwnedFd> final_sinks_;
};

}  // namespace shoal::reactor
