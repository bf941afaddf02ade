// LifeWatch notices that a task with a new version crashes, ends or stays unhealthy. A task is a `shoal task` process,
// and its worker is the user's server.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/time.h"
#include "cli/judge/casualty.h"
#include "cli/tasks/task_table.h"

namespace shoal::cli {

class LifeWatch {
 public:
  /// A task may be unhealthy for this long, which lets HAProxy's health checks catch up with a new worker.
  static constexpr Duration kUnhealthyTime = 5s;

  /// This names the tasks to judge. Each has the number of crashes that its earlier workers are known to have had,
  /// because gossip may bring that news only after the change.
  using Changed = std::map<std::string, std::uint32_t>;

  /// A task is judged by what has happened since the previous snapshot.
  void on_snapshot(Instant now, const ClusterSnapshot& snapshot, const Changed& changed);
  /// Returns the first casualty. Later snapshots do not change it.
  [[nodiscard]] const std::optional<Casualty>& casualty() const { return casualty_; }

 private:
  struct Life {
    bool runs = false;
    bool is_healthy = false;
    bool is_unhealthy = false;  // A task that an operator has taken out of rotation is neither healthy nor unhealthy.
    std::string failure;        // This is the value of admin::kFailureTag.
    std::uint32_t crashes = 0;
    Instant unhealthy_since = kNever;  // This stays kNever for a task that has not been seen healthy.
  };

  [[nodiscard]] static Life life_of(const TaskRow& row);
  /// Says what has gone wrong with the task, or returns an empty string.
  [[nodiscard]] std::string fault_of(Instant now, const TaskRow& row, const Life& last, const Life& life,
                                     std::uint32_t old_crashes) const;

  std::map<std::string, Life> lives_;
  std::set<std::string> ill_backends_;  // In these, an unchanged task has turned unhealthy during the change.
  std::optional<Casualty> casualty_;
};

}  // namespace shoal::cli
