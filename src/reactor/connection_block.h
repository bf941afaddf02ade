// Makes listening sockets drop new connections while those that they have go on. To a client it looks like a silent
// host: its connect times out. The socket filter that does it needs no privilege.
#pragma once

#include <sys/types.h>

#include <vector>

#include "reactor/fd.h"

namespace shoal::reactor {

class ConnectionBlock {
 public:
  ConnectionBlock() = default;
  ConnectionBlock(const ConnectionBlock&) = delete;
  ConnectionBlock& operator=(const ConnectionBlock&) = delete;
  ~ConnectionBlock() { clear(); }

  /// Blocks at this listener of our own. False if the kernel refuses.
  [[nodiscard]] bool add(int listener);
  /// The same for a listener of another process, which takes Linux 5.6 and the right to trace that process.
  [[nodiscard]] bool add(pid_t pid, int its_descriptor);
  /// Lets connections through for a moment, or blocks them again.
  void suspend(bool is_suspended);
  /// Ends the block, and closes our copies of the listeners.
  void clear();
  /// Closes our copies of the listeners, which stay blocked for as long as anybody has them open.
  void make_final() { listeners_.clear(); }

 private:
  [[nodiscard]] bool keep(OwnedFd listener);

  std::vector<OwnedFd> listeners_;
};

}  // namespace shoal::reactor
