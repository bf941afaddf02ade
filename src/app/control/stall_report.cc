#include "app/control/stall_report.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "reactor/fs/stall_guard.h"
#include "reactor/output.h"

namespace shoal::app {
namespace {

// Stalls are checked at most this often, so that a busy event loop does not pay for a check in every iteration.
constexpr Duration kStallPollInterval = 500ms;
constexpr std::string_view kStallFix =
    "check its mount, and its server or disk; shoal goes on by itself when it answers";

}  // namespace

void StallReport::poll() {
  if (loop_.now() < poll_at_) {
    if (!reactor::ForkedCall::pending().empty()) timer_.at(poll_at_);
    return;
  }
  poll_at_ = loop_.now() + kStallPollInterval;
  reactor::guard_against_stalls();
  const bool is_waiting = reactor::poll_stalls();
  log_output();
  log_files();
  // Arm the timer only during a stall, so that an idle process is not woken up.
  timer_.at(is_waiting || output_full_since_ != kNever ? poll_at_ : kNever);
}

void StallReport::log_files() {
  const auto lacks = [](const std::vector<std::string>& paths, const std::string& path) {
    return std::find(paths.begin(), paths.end(), path) == paths.end();
  };
  std::vector<std::string> paths = reactor::stalled_paths();
  for (const std::string& path : paths) {
    if (lacks(logged_paths_, path)) log_.warn("a file does not answer", {{"file", path}, {"fix", kStallFix}});
  }
  for (const std::string& path : logged_paths_) {
    if (lacks(paths, path)) log_.info("a file answers again", {{"file", path}});
  }
  logged_paths_ = std::move(paths);
}

/// Logs a stall of stderr after it has ended, because nothing can be logged while stderr is full.
void StallReport::log_output() {
  if (reactor::is_output_full(STDERR_FILENO)) {
    output_full_since_ = std::min(output_full_since_, loop_.now());
    return;
  }
  const Instant since = std::exchange(output_full_since_, kNever);
  if (since == kNever || loop_.now() - since < 2 * kStallPollInterval) return;
  log_.warn("stderr was not read; lines of the log may be missing", {{"elapsed_ms", loop_.now() - since}});
}

void StallReport::find_trouble(std::vector<admin::Finding>& out) {
  for (const std::string& path : reactor::stalled_paths()) {
    out.push_back(
        {path, "it does not answer", "whatever needs it waits, and everything else goes on", std::string(kStallFix)});
  }
  for (const int fd : {STDOUT_FILENO, STDERR_FILENO}) {
    if (!reactor::is_output_full(fd)) continue;
    out.push_back({fd == STDOUT_FILENO ? "stdout" : "stderr", "it is full, because its reader does not keep up",
                   "lines of the log are lost, and a worker that writes there waits",
                   "check the program that collects the output, such as journald or the container's log driver"});
  }
}

}  // namespace shoal::app
