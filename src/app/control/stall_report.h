// StallReport reports stalled I/O to the log and to `shoal doctor`: a file operation that hangs, or a full stdout or
// stderr that nobody is reading.
#pragma once

#include <string>
#include <vector>

#include "admin/findings.h"
#include "base/log.h"
#include "reactor/loop.h"

namespace shoal::app {

class StallReport {
 public:
  /// `log` must outlive this object.
  StallReport(reactor::Loop& loop, Log& log) : loop_(loop), log_(log), timer_(loop, [] {}) {}

  /// Call this after each iteration of the event loop, but only once startup has read its required files. From the
  /// first call on, the process stops waiting for file operations that hang (see reactor::guard_against_stalls).
  void poll();
  static void find_trouble(std::vector<admin::Finding>& out);

 private:
  void log_files();
  void log_output();

  reactor::Loop& loop_;
  Log& log_;
  reactor::Timer timer_;  // This timer only wakes the event loop, so that poll() runs.
  Instant poll_at_{};
  std::vector<std::string> logged_paths_;
  Instant output_full_since_ = kNever;
};

}  // namespace shoal::app
