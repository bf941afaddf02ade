// Tells when somebody opens or replaces one of a few files.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "reactor/handle.h"

namespace shoal::reactor {

class FileWatch {
 public:
  /// `touched` may come without a cause, and once for several.
  FileWatch(Loop& loop, std::function<void()> touched);

  /// These from now on, none but these. False when not every one of them can be watched: then none is.
  [[nodiscard]] bool follow(const std::vector<std::string>& paths);
  /// Whether the paths still lead to the files that are watched, which another name or link can have changed without a
  /// trace. Otherwise `touched` is called, and the others are followed.
  void look_again();

  [[nodiscard]] bool is_following() const { return !files_.empty(); }

 private:
  struct File {
    std::string path;
    int number = -1;  // The kernel's, the same for the same file.
  };
  [[nodiscard]] int number_of(const std::string& path);
  void on_events();

  std::function<void()> touched_;
  Watch watch_;
  std::vector<File> files_;
};

}  // namespace shoal::reactor
