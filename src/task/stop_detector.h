// StopDetector decides whether the worker (the user's server, run by `shoal task`) is stopped, in the sense of
// suspended by SIGSTOP, the terminal, a debugger or a frozen cgroup. A worker may consist of many processes, and a
// single stopped process does not always matter:
//
//   - If all processes are stopped, the worker is stopped.
//   - A stopped process is ignored if a sibling with the same command line is running, as in a pre-fork server.
//   - Any other stopped process may be the actual server, or just a wrapper, master or helper. The task then probes
//     each service (listening port), and a service counts as stopped if the worker does not accept the connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/containers.h"
#include "base/time.h"

namespace shoal::task {

struct WorkerProcess {
  std::int32_t pid = 0;
  std::int32_t parent = 0;
  std::uint64_t command = 0;  // This is a hash of the process's command line.
  bool is_stopped = false;
};

class StopDetector {
 public:
  /// A worker counts as stopped only after this long. A shorter time would update every HAProxy for each brief pause,
  /// and a longer time would leave more requests hanging.
  static constexpr Duration kGrace = 1500ms;
  static constexpr std::size_t kWatchedMax = 8;
  static constexpr std::uint32_t kAllServices = ~0U;

  /// Records `processes`, which lists all the worker's processes. Call this again whenever a process in watched()
  /// changes state.
  void on_processes(Instant now, std::span<const WorkerProcess> processes);
  /// Records probe results. Call this while is_undecided() is true. `waiting` has a bit set for each service that has
  /// not accepted the probe's connection.
  void on_probes(Instant now, std::uint32_t waiting);
  /// Skips the kGrace delay. Call this if the stop is known to last, as when the worker is waiting for terminal access.
  void skip_grace(Instant now) { verdict_at_ = earlier(verdict_at_, now); }

  /// Returns one process from each of the first kWatchedMax groups of siblings with the same command line, preferring a
  /// running process.
  [[nodiscard]] std::span<const WorkerProcess> watched() const { return {watched_.begin(), watched_.size()}; }
  /// Returns true if a process in watched() is stopped, and probes have not shown that to be harmless.
  [[nodiscard]] bool is_undecided() const { return verdict_at_ != kNever; }
  /// Returns true if only some processes are stopped, so the caller must probe each service.
  [[nodiscard]] bool needs_probes() const { return is_undecided() && !all_stopped_; }
  /// Returns a mask with a bit set for each service that counts as stopped.
  [[nodiscard]] std::uint32_t stopped_services() const { return stopped_services_; }
  /// Returns the pid of a stopped process in watched(), or 0 if there is none.
  [[nodiscard]] std::int32_t stopped_pid() const;

 private:
  InlineVector<WorkerProcess, kWatchedMax> watched_;
  Instant verdict_at_ = kNever;
  bool all_stopped_ = false;
  std::uint32_t stopped_services_ = 0;
};

}  // namespace shoal::task
