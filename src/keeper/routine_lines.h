// RoutineLines recognises the lines of HAProxy's stderr that `shoal proxy` can hide. HAProxy prints a warning for each
// step of a reload or shutdown and for each change of a server's state, but shoal causes and logs these events itself.
#pragma once

#include <string_view>

namespace shoal::keeper {

class RoutineLines {
 public:
  /// On a single server, a backend's last server leaves with every stop of its task. If `is_local` is true, HAProxy's
  /// alert about that is therefore routine. The alert stays visible if a failed health check has caused it.
  explicit RoutineLines(bool is_local = false) : is_local_(is_local) {}

  /// Returns true if the line is a known routine message. Pass every line in order, without its newline.
  [[nodiscard]] bool is_routine(std::string_view line);

 private:
  bool is_local_;
  bool is_stopping_ = false;
  bool has_server_failed_ = false;  // True if the last line about a server was not routine.
};

}  // namespace shoal::keeper
