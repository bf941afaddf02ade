// Tells the log and `shoal doctor` what this process is waiting for beside its work: a file, or a reader of its output.
#pragma once

#include <string>
#include <vector>

#include "admin/findings.h"
#include "base/log.h"
#include "reactor/loop.h"

namespace shoal::app {

class StallReport {
 public:
  /// `log` outlives this.
  StallReport(reactor::Loop& loop, Log& log) : loop_(loop), log_(log), timer_(loop, [] {}) {}

  /// To be called at the end of each turn, once the start has read the files that it cannot do without. The first call
  /// turns the guard against stalls on.
  void poll();
  static void find_trouble(std::vector<admin::Finding>& out);

 private:
  void log_files();
  void log_output();

  reactor::Loop& loop_;
  Log& log_;
  reactor::Timer timer_;  // This timer only wakes the loop.
  Instant poll_at_{};
  std::vector<std::string> logged_paths_;
  Instant output_full_since_ = kNever;
};

}  // namespace shoal::app
