// StopWatch detects that the worker (the user's server process) has been suspended ("stopped") by a signal, a debugger
// or a frozen cgroup. It does the I/O for task::StopDetector, and watches one worker at a time.
//
// SIGCHLD reports when a direct child stops, so a single-process worker needs no polling. There is no such signal for
// deeper descendants or for a frozen cgroup. For these cases, a sample of the worker's processes is polled in /proc, at
// times when the event loop is awake anyway.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "app/worker/worker_notify.h"
#include "app/worker/worker_probe.h"
#include "base/log.h"
#include "task/stop_detector.h"

namespace shoal::app {

class StopWatch {
 public:
  /// `on_change` is called after stopped_services() has changed and the change has been logged.
  StopWatch(reactor::Loop& loop, Log& log, std::size_t services, std::function<void()> on_change);

  void aim(std::size_t service, const Endpoint& listener, const IpAddress& advertised);
  /// Watches the processes in `family`, or nothing if family.leader is 0. Bit i of `accepts` is set if the worker has
  /// been seen to accept connections for service i. Repeating a call with the same arguments does nothing.
  void follow(const WorkerFamily& family, std::uint32_t accepts);
  /// Call this when a child process has stopped or continued. `at_terminal` is true if the worker was stopped for
  /// accessing the terminal, which the caller has already logged.
  void on_child_changed(bool at_terminal);
  /// Schedules a scan of all the worker's processes. Call this on a sign that the worker may be stopped, such as
  /// unaccepted connections. Repeated calls are subject to a backoff.
  void suspect();
  /// Sends SIGCONT to every process known to be stopped, even outside the worker's process group.
  void resume() const;

  [[nodiscard]] pid_t leader() const { return family_.leader; }
  /// Returns a mask in which bit i is set if service i is stopped. If service 0, the main service, is stopped, the
  /// whole worker counts as stopped.
  [[nodiscard]] std::uint32_t stopped_services() const { return detector_.stopped_services(); }

 private:
  void poll();
  void scan();
  [[nodiscard]] bool has_changed();
  [[nodiscard]] bool is_in_frozen_cgroup(pid_t pid);
  [[nodiscard]] std::uint32_t waiting_probes() const;
  void report(std::uint32_t before);

  reactor::Loop& loop_;
  Log& log_;
  std::function<void()> on_change_;
  std::vector<std::unique_ptr<WorkerProbe>> probes_;  // There is one probe per service.
  reactor::Timer timer_;
  task::StopDetector detector_;
  WorkerFamily family_;
  std::uint32_t accepts_ = 0;
  Instant scan_at_ = kNever;
  Instant last_scan_{};
  std::uint32_t suspicions_ = 0;  // Counts the recent scans that suspect() scheduled, to compute the backoff.
  bool has_own_cgroup_ = false;   // This is true if some worker process is in a different cgroup than shoal.
  bool at_terminal_ = false;
};

}  // namespace shoal::app
