// LocalStory shortens the log of a proxy or task that has node.local. On one server, the steps of gossip and the two
// processes of the proxy are details. The class hides them, and retells the events that matter in terms of tasks and
// the proxy. It never hides an error. It holds back only the warnings about a proxy that is still starting.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"

namespace shoal::admin {

class LocalStory {
 public:
  /// Becomes the filter of `log`. `on_wait` is called when a warning is delayed, and must lead to a call of end_wait.
  LocalStory(Log& log, std::function<void()> on_wait);
  ~LocalStory() { log_.set_filter(nullptr, nullptr); }
  LocalStory(const LocalStory&) = delete;
  LocalStory& operator=(const LocalStory&) = delete;

  /// Makes the log keep every event of the level info.
  void keep_routine_events() { keeps_routine_ = true; }
  /// Logs the delayed warnings, unless the proxy has appeared.
  void end_wait(bool has_proxy);

 private:
  [[nodiscard]] bool is_detail(LogLevel level, std::string_view event, std::span<const Field> fields);
  void delay(std::string_view event, std::span<const Field> fields);
  [[nodiscard]] bool repeats_rotation(std::string_view event, std::string_view server);

  Log& log_;
  std::function<void()> on_wait_;
  bool keeps_routine_ = false;
  // This maps each delayed event to the keys and texts of its fields.
  std::map<std::string, std::vector<std::pair<std::string, std::string>>> delayed_;
  std::set<std::string, std::less<>> in_rotation_;
};

}  // namespace shoal::admin
