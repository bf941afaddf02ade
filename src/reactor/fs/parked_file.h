// ParkedFile keeps a file open without keeping a descriptor for it in this process. A lock on the file stays held.
//
// On NFS or FUSE, close() waits for the server. If we held such a descriptor while the server hangs, every forked child
// would block when closing its copy, and this process would block on exit. So we "park" the descriptor: we send it over
// a socket pair (SCM_RIGHTS) and leave the message unread, which makes the kernel keep the file open. A forked child
// can obtain a descriptor by peeking at the message.
#pragma once

#include <array>
#include <string>

#include "base/result.h"
#include "reactor/fd.h"
#include "reactor/fs/forked_call.h"

namespace shoal::reactor {

class ParkedFile {
 public:
  /// Releases any parked file and creates a new socket pair. Call this before park().
  [[nodiscard]] Result<void> reserve();
  /// Closes the socket pair, which also releases the parked file.
  void close() { ends_ = {}; }
  /// Returns the socket pair. A forked child that keeps both descriptors open can park, borrow or release the file on
  /// its parent's behalf.
  [[nodiscard]] KeptFds fds() const { return {ends_[0].get(), ends_[1].get()}; }

  [[nodiscard]] Result<void> park(int fd) const;
  /// If `path` is on a remote file system, parks `file` in a new socket pair and closes the original descriptor.
  void take_if_remote(OwnedFd& file, const std::string& path);
  /// Returns a new descriptor for the file, which stays parked. Returns a closed OwnedFd if no file is parked.
  [[nodiscard]] OwnedFd borrow() const;
  /// Releases the parked file, but keeps the socket pair.
  void release() const;

 private:
  [[nodiscard]] OwnedFd receive(int flags) const;

  std::array<OwnedFd, 2> ends_;
};

}  // namespace shoal::reactor
