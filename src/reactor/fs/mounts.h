// Tells whether a path leads onto a file system that depends on a server, such as NFS or FUSE, without touching it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "reactor/fd.h"

namespace shoal::reactor {

class RemoteMounts {
 public:
  /// `table` has the format of /proc/self/mounts. If it cannot be read, every path counts as local.
  explicit RemoteMounts(const char* table = "/proc/self/mounts");

  /// Returns the mount point of the first remote file system on the way to `path`, symbolic links included, or nothing.
  /// The root counts as local, since this program itself is loaded from it. The view is good until the next call.
  [[nodiscard]] std::string_view on_way_to(std::string_view path);

 private:
  void read_table();

  OwnedFd table_;
  std::vector<std::string> points_;
  // The path so far, and what is left of it. They are members so that an idle program does not allocate.
  std::string reached_;
  std::string rest_;
};

}  // namespace shoal::reactor
