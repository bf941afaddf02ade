// ProxyProcesses knows the processes of `shoal proxy`, and measures their resident memory through /proc. Unlike the
// sidecar's connections to old HAProxy processes, of which there are at most four, it sees all of them.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <vector>

#include "reactor/process/process_info.h"

namespace shoal::app {

class ProxyProcesses {
 public:
  struct Process {
    pid_t pid = 0;
    reactor::ProcessFootprint footprint;
    bool was_told_to_end = false;
  };

  /// Finds the other processes, given the HAProxy process that gets new connections. This reads all of /proc.
  void find(pid_t current);
  /// Reads the memory of the known processes again, and forgets those that have exited.
  void measure();
  /// Asks a HAProxy process to return the memory that it has freed to the system, which it does not do by itself.
  static void trim(const Process& process);
  /// Sends old()[index] SIGTERM, or SIGKILL if it has had that before.
  void end(std::size_t index);

  /// Its footprint is zero if the process is unknown or has exited.
  [[nodiscard]] const Process& current() const { return current_; }
  /// Returns the HAProxy processes that reloads have replaced, the oldest first.
  [[nodiscard]] const std::vector<Process>& old() const { return old_; }
  [[nodiscard]] std::uint64_t resident_bytes() const;

 private:
  Process current_;
  std::vector<Process> old_;
  std::vector<Process> others_;  // These are HAProxy's master, the sidecar and the sidecar's parent.
};

}  // namespace shoal::app
