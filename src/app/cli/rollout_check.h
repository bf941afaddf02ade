// `shoal rollout --check`: one run of the command at a time, in a process group that ends with it.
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

/// The words that run `command` by the shell. shoal's own image has none, and there only plain words can run.
[[nodiscard]] Result<std::vector<std::string>> check_argv(std::string_view command);

class RolloutCheck {
 public:
  /// `on_end` gets how a run has failed, or nothing.
  RolloutCheck(reactor::Loop& loop, std::vector<std::string> argv, Duration timeout,
               std::function<void(std::string)> on_end);

  /// `variables`: NAME=VALUE each, beside the inherited ones. Its output goes to stderr.
  void run(const std::vector<std::string>& variables);
  /// No result comes.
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
