// A Casualty is a task (a `shoal task` process) that has gone wrong since it got a new version.
#pragma once

#include <string>

namespace shoal::cli {

struct Casualty {
  std::string task;
  std::string what;  // This completes a sentence whose subject is the task, as in "fails most of its requests".
};

}  // namespace shoal::cli
