// The one line of status that a task gives to its service manager.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/containers.h"
#include "status/task_report.h"

namespace shoal::status {

class TaskLine {
 public:
  /// Returns the line if it has changed since the last call, and otherwise an empty text. This allocates nothing.
  [[nodiscard]] std::string_view take(const TaskReport& report);

 private:
  // The last line was made from these.
  TaskCondition shown_;
  std::uint32_t shown_proxies_ = 0;
  bool shown_idle_ = false;
  bool is_shown_ = false;
  FixedString<160> line_;
};

}  // namespace shoal::status
