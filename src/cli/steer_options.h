// The options of `shoal drain`, `maint` and `ready`.
#pragma once

#include <string>
#include <vector>

#include "base/time.h"

namespace shoal::cli {

struct SteerOptions {
  std::string wish;                // This is the command's name: drain, maint or ready.
  std::vector<std::string> names;  // If there are no names, the tags choose the tasks.
  std::vector<std::string> tags;
  std::string backend;
  bool stop = false;
  bool says_yes = false;
  bool waits = false;
  Duration timeout{};  // This is zero unless --timeout was given.
};

}  // namespace shoal::cli
