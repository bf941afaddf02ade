// RemoteMounts detects whether a path is on a remote file system, such as NFS or FUSE. It never accesses that file
// system, so it works even if the file server hangs.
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

  /// Resolves `path`, following symlinks, and returns the first remote mount point that it crosses, or an empty string.
  /// The root file system always counts as local. This program is loaded from there, so it could not avoid a hang of
  /// that file system anyway. The result is valid until the next call.
  [[nodiscard]] std::string_view remote_mount_of(std::string_view path);

 private:
  void read_table();

  OwnedFd table_;
  std::vector<std::string> points_;
  // remote_mount_of() keeps the resolved and the remaining part of the path here, to avoid allocating on every call.
  std::string reached_;
  std::string rest_;
};

}  // namespace shoal::reactor
