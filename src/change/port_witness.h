// PortWitness tells from the sidecars' server lists which HAProxies have followed a task to the port that it announces
// now. A task that goes back to its old worker (the user's server) needs to know this, because a HAProxy whose sidecar
// is absent or silent keeps sending its requests to the rejected worker.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/log.h"
#include "change/surroundings.h"
#include "cli/tasks/task_table.h"
#include "task/supervisor.h"

namespace shoal::change {

/// Returns a snapshot whose only member is the task `name`, which lets a cli::TaskTable recognise its keys in etcd.
[[nodiscard]] cli::ClusterSnapshot own_snapshot(std::string_view name, std::vector<admin::SidecarServers> lists);

class PortWitness {
 public:
  /// A sidecar that responds confirms a return to the old port within this time.
  static constexpr Duration kConfirmsWithin = 4s;

  PortWitness(const Task& task, const task::Supervisor& supervisor, const Sidecars& sidecars, Log& log)
      : task_(task), supervisor_(supervisor), sidecars_(sidecars), log_(log) {}

  /// Call this after each event of the supervisor, and after each poll of the sidecars.
  void follow();

  /// Returns true if there are HAProxies, and all have been seen to use the serving worker.
  [[nodiscard]] bool have_all_followed() const;
  /// Returns the generation of the worker from whose port the task has last gone back, or 0.
  [[nodiscard]] std::uint32_t rejected() const { return rejected_; }
  /// Returns the sidecars whose HAProxies may still send requests to that worker's port.
  [[nodiscard]] const std::vector<std::string>& unconfirmed() const { return unconfirmed_; }
  /// Returns true if some sidecar has yet to confirm the return, and has not had the time for it.
  [[nodiscard]] bool awaits_confirmation() const;
  /// Returns true if the rejected worker runs, and may be the only one that some HAProxy has.
  [[nodiscard]] bool needs_rejected_worker() const;

 private:
  void read_lists();

  const Task& task_;
  const task::Supervisor& supervisor_;
  const Sidecars& sidecars_;
  Log& log_;
  std::uint32_t serving_ = 0;  // This is the generation of the serving worker.
  std::uint32_t next_ = 0;     // This is the generation of the next worker, which changes with each renewal.
  Instant serves_since_{};
  std::uint64_t version_ = 0;       // This is the last Sidecars::version() that was read.
  std::set<std::string> users_;     // These sidecars have listed a server of this task during the renewal.
  std::set<std::string> followed_;  // These have no other worker of the task in rotation than the serving one.
  std::uint32_t rejected_ = 0;
  std::vector<std::string> unconfirmed_;
  bool has_warned_ = false;
};

}  // namespace shoal::change
