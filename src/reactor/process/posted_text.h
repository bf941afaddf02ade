// Lets a process show a short text to other processes on its host, with neither a socket nor a writable directory. The
// text is a named in-memory file, which others open through /proc/PID/fd. The kernel allows that only to those who may
// also read the process's environment.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>

#include "reactor/fd.h"

namespace shoal::reactor {

class PostedText {
 public:
  explicit PostedText(const char* name) : name_(name) {}

  /// Replaces the text atomically, and keeps its path. After a failure, the previous text stays.
  [[nodiscard]] bool post(std::string_view text);

 private:
  const char* name_;
  OwnedFd file_;
};

/// Returns the path of the text that `pid` has posted under `name`, or an empty string if none can be seen.
[[nodiscard]] std::string posted_text_path(pid_t pid, std::string_view name);

}  // namespace shoal::reactor
