// Checks, for `shoal renew`, whether HAProxy uses a task's new worker. Every HAProxy that used the old worker must use
// the new worker before the next task is renewed. A healthy worker counts as used even if its version is set to get 0%
// of the requests. A task is a `shoal task` process, and its worker is the user's server that it runs.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>

#include "cli/tasks/task_table.h"

namespace shoal::cli {

struct RenewedRotation {
  /// The values go from best to worst.
  enum class Kind : std::uint8_t {
    // Every HAProxy uses the new worker, or there is nothing to wait for, as when an operator has drained the task.
    kSettled,
    kAbsent,  // Some HAProxy does not use the new worker, and did not use the old one either.
    kLost,    // Some HAProxy used the old worker, and does not use the new one.
  };
  Kind kind = Kind::kSettled;
  std::string note{};  // This says why the task gets no requests. It is empty if the task serves everywhere.
};

/// Returns true if the server's address has one of these ports.
[[nodiscard]] bool has_one_of(const admin::Server& server, std::span<const std::uint32_t> ports);
[[nodiscard]] bool has_answering_sidecar(const ClusterSnapshot& snapshot);

/// Returns a server of the task whose backend has no slot left for the new worker's port, or null.
[[nodiscard]] const ServerAtSidecar* server_without_spare_slot(const TaskRow& task);
/// Returns true if another server of that backend is about to give up its slot, such as that of a replaced worker.
[[nodiscard]] bool is_slot_coming_free(const ServerAtSidecar& full);

/// Returns true if the task's servers have failed most of their requests in the last 10 to 20 s.
[[nodiscard]] bool fails_most_requests(const TaskRow& task);
/// Returns true if, wherever `task` has a server, a task that is not in `unfit` serves or is an idle backup.
[[nodiscard]] bool can_others_take_over(const TaskTable& table, const std::string& task,
                                        const std::set<std::string>& unfit);

/// Compares the cluster's state `before` the renewal with its state `now`. `ports` lists the new worker's ports.
[[nodiscard]] RenewedRotation judge_renewed(const std::string& task, std::span<const std::uint32_t> ports,
                                            const ClusterSnapshot& before, const ClusterSnapshot& now);

}  // namespace shoal::cli
