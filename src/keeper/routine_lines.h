// HAProxy prints a [WARNING] for each step of a reload or a stop, and for each server whose state is set. Under
// `shoal proxy` these steps are routine, and shoal logs them itself.
#pragma once

#include <string_view>

namespace shoal::keeper {

class RoutineLines {
 public:
  /// Takes the next line of HAProxy's stderr, without its newline. A line that is not known here is never routine.
  [[nodiscard]] bool is_routine(std::string_view line);

 private:
  bool is_stopping_ = false;
};

}  // namespace shoal::keeper
