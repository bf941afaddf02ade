// Is the worker stopped (SIGSTOP, the terminal, a debugger, a frozen cgroup)? A worker may be many processes, and a
// stopped one among them need not matter:
//
//   all of them are stopped                     it is stopped
//   a stopped one has a sibling that runs       it is not: a pre-fork server has others that serve
//   the same command line
//   any other is stopped                        a server below a wrapper, or only the wrapper, a master or a helper: it
//                                               is stopped at each service where a connection is not accepted
//
// A pause shorter than kGrace is not worth a change in every HAProxy.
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
  std::uint64_t command = 0;  // A hash of its command line.
  bool is_stopped = false;
};

class StopDetector {
 public:
  static constexpr Duration kGrace = 1500ms;
  static constexpr std::size_t kWatchedMax = 8;
  static constexpr std::uint32_t kAllServices = ~0U;

  /// All of the worker's processes; again whenever one of watched() has changed.
  void on_processes(Instant now, std::span<const WorkerProcess> processes);
  /// While is_undecided(). `waiting`: a bit for each service at which the probe's connection has not been accepted.
  void on_probes(Instant now, std::uint32_t waiting);
  /// The cause is known to last, as when the worker wants the terminal.
  void skip_grace(Instant now) { verdict_at_ = earlier(verdict_at_, now); }

  /// One for each set of siblings with the same command line: one that runs, where there is one.
  [[nodiscard]] std::span<const WorkerProcess> watched() const { return {watched_.begin(), watched_.size()}; }
  /// One of watched() is stopped, and that may matter.
  [[nodiscard]] bool is_undecided() const { return verdict_at_ != kNever; }
  /// Only a connection to each service can tell.
  [[nodiscard]] bool needs_probes() const { return is_undecided() && !all_stopped_; }
  /// A bit for each service that is not served.
  [[nodiscard]] std::uint32_t stopped_services() const { return stopped_services_; }
  /// One of the stopped processes; 0 = none that matters.
  [[nodiscard]] std::int32_t stopped_pid() const;

 private:
  InlineVector<WorkerProcess, kWatchedMax> watched_;
  Instant verdict_at_ = kNever;
  bool all_stopped_ = false;
  std::uint32_t stopped_services_ = 0;
};

}  // namespace shoal::task
