// SteerOptions holds the options of `shoal drain`, `shoal maint` and `shoal ready`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/time.h"

namespace shoal::cli {

struct SteerOptions {
  std::string wish;                // This is the command's name, such as "drain", "maint" or "ready".
  std::vector<std::string> names;  // If this is empty, the tasks are selected by `tags`.
  std::vector<std::string> tags;
  std::string backend;
  std::optional<std::string> message;
  bool stop = false;
  bool says_yes = false;
  bool waits = false;
  Duration timeout{};  // This is zero unless --timeout was given.

  /// Returns true if the command is about the maintenance of a whole backend, rather than about tasks.
  [[nodiscard]] bool is_for_whole_backend() const { return names.empty() && tags.empty(); }
};

}  // namespace shoal::cli
