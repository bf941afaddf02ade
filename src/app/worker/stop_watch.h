// The shell of task::StopDetector, for one generation of the worker at a time.
//
// The kernel reports the stop of a child of ours, so a worker of one process costs nothing. Of processes further down,
// and of those in a cgroup of their own, nobody is told: one of each kind is read in /proc when the loop is awake
// anyway.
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
  /// `on_change`: stopped_services() has changed, and the log has said so.
  StopWatch(reactor::Loop& loop, Log& log, std::size_t services, std::function<void()> on_change);

  void aim(std::size_t service, const Endpoint& listener, const IpAddress& advertised);
  /// No leader: nothing is watched. `accepts`: a bit for each service at which it was seen to accept. Costs nothing
  /// when neither has changed.
  void follow(const WorkerFamily& family, std::uint32_t accepts);
  /// A child of ours has stopped or continued. `at_terminal`: the worker wants the terminal, and the log has said so.
  void on_child_changed(bool at_terminal);
  /// Something may be wrong, such as connections that wait: all processes are read again, with a back-off.
  void suspect();
  /// SIGCONT to the stopped processes that are known, in the worker's process group or not.
  void resume() const;

  [[nodiscard]] pid_t leader() const { return family_.leader; }
  /// A bit for each service; the first stands for the whole worker.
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
  std::vector<std::unique_ptr<WorkerProbe>> probes_;  // One for each service.
  reactor::Timer timer_;
  task::StopDetector detector_;
  WorkerFamily family_;
  std::uint32_t accepts_ = 0;
  Instant scan_at_ = kNever;
  Instant last_scan_{};
  std::uint32_t suspicions_ = 0;  // For the back-off.
  bool has_own_cgroup_ = false;   // Some process of the worker is in another than ours.
  bool at_terminal_ = false;
};

}  // namespace shoal::app
