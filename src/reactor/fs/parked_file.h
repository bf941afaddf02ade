// Keeps a file open, and so locked, without a descriptor of it in this process.
//
// To close a descriptor on NFS or FUSE is to wait for the server. Every child closes the descriptors that it has
// inherited, and so does a process that exits. With one such descriptor, a stall would stop all jobs and the exit. So
// the descriptor waits as a message in a pair of sockets, from which a forked call can borrow it.
#pragma once

#include <array>
#include <string>

#include "base/result.h"
#include "reactor/fd.h"
#include "reactor/fs/forked_call.h"

namespace shoal::reactor {

class ParkedFile {
 public:
  /// Lets go of the file, if there is one, and makes room for another.
  [[nodiscard]] Result<void> reserve();
  /// Lets go of the file and of the room.
  void close() { ends_ = {}; }
  /// A forked call that keeps these can use the functions below, and its parent sees their effect.
  [[nodiscard]] KeptFds fds() const { return {ends_[0].get(), ends_[1].get()}; }

  [[nodiscard]] Result<void> park(int fd) const;
  /// If `path` is remote, parks `file` in a new room and closes the descriptor.
  void take_if_remote(OwnedFd& file, const std::string& path);
  /// Returns a descriptor of the file, which stays parked. It is not open if there is no file.
  [[nodiscard]] OwnedFd borrow() const;
  /// Lets go of the file.
  void release() const;

 private:
  [[nodiscard]] OwnedFd receive(int flags) const;

  std::array<OwnedFd, 2> ends_;
};

}  // namespace shoal::reactor
