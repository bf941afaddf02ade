// RolloutCheck runs the user's command from `shoal rollout --check`, one instance at a time. The command gets its own
// process group, which is killed when the command exits.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "reactor/loop.h"
#include "reactor/process/reaper.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {

/// Returns the argv that runs `command` with /bin/sh. If there is no shell, as in shoal's container image, the command
/// is split at spaces, and shell syntax is an error.
[[nodiscard]] Result<std::vector<std::string>> check_argv(std::string_view command);

class RolloutCheck {
 public:
  /// After each run, `on_end` is called with the reason for the failure, or with an empty string on success.
  RolloutCheck(reactor::Loop& loop, std::vector<std::string> argv, Duration timeout,
               std::function<void(std::string)> on_end);

  /// Starts the command with `variables` (NAME=VALUE) added to its environment. The command's output goes to stderr.
  void run(const std::vector<std::string>& variables);
  /// Cancels the current run without calling `on_end`.
  void stop();

 private:
  void on_deadline();
  void end(std::string failure);

  reactor::Loop& loop_;
  std::vector<std::string> argv_;
  Duration timeout_;
  std::function<void(std::string)> on_end_;
  reactor::Timer deadline_;
  reactor::Reaper reaper_;
  reactor::Subprocess process_;
  bool is_overdue_ = false;
};

}  // namespace shoal::app
