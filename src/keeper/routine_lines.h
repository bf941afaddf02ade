// RoutineLines recognises the lines of HAProxy's stderr that `shoal proxy` can hide. HAProxy prints a warning for each
// step of a reload or shutdown and for each change of a server's state, but shoal causes and logs these events itself.
#pragma once

#include <string_view>

namespace shoal::keeper {

class RoutineLines {
 public:
  /// Returns true if the line is a known routine message. Pass every line in order, without its newline.
  [[nodiscard]] bool is_routine(std::string_view line);

 private:
  bool is_stopping_ = false;
};

}  // namespace shoal::keeper
