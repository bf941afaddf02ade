// TaskLine builds the one-line status that `shoal task` reports to its service manager, such as systemd.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/containers.h"
#include "status/task/task_report.h"

namespace shoal::status {

class TaskLine {
 public:
  /// Returns the line on the first call and whenever its inputs have changed, and an empty string otherwise. Does not
  /// allocate memory.
  [[nodiscard]] std::string_view take(const TaskReport& report);

 private:
  // The `shown_` fields hold the inputs from which the last line was built.
  TaskCondition shown_;
  std::uint32_t shown_proxies_ = 0;
  bool shown_idle_ = false;
  bool is_shown_ = false;
  FixedString<160> line_;
};

}  // namespace shoal::status
