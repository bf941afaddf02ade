// FileWatch uses inotify to report when a process on this host opens or replaces one of a small set of files.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "reactor/handle.h"

namespace shoal::reactor {

class FileWatch {
 public:
  /// `touched` may be called spuriously, and one call may cover several events.
  FileWatch(Loop& loop, std::function<void()> touched);

  /// Replaces the set of watched files. If any path cannot be watched, this returns false and watches nothing.
  [[nodiscard]] bool follow(const std::vector<std::string>& paths);
  /// Checks whether each path still refers to the watched file, because changing a symlink or renaming a parent
  /// directory produces no event. If a path refers to a different file, this watches the new file and calls `touched`.
  void look_again();

  [[nodiscard]] bool is_following() const { return !files_.empty(); }

 private:
  struct File {
    std::string path;
    int number = -1;  // This is the inotify watch descriptor, which stays the same for the same inode.
  };
  [[nodiscard]] int number_of(const std::string& path);
  void on_events();

  std::function<void()> touched_;
  Watch watch_;
  std::vector<File> files_;
};

}  // namespace shoal::reactor
