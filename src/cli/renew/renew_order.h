// Decides which tasks `shoal renew` takes first. A task is a `shoal task` process, and its worker is the user's server.
// A new worker that gets no requests passes its probation, whatever its program does. So the tasks that get requests
// must test the program before the others get it.
#pragma once

#include <vector>

#include "cli/renew/renew_text.h"
#include "cli/tasks/task_table.h"

namespace shoal::cli {

/// Returns `tasks` in the order of their renewal. First come those that have got requests between the two snapshots.
/// Next come those that had requests in the last 10 to 20 s, whose clients may have moved to another task since. The
/// idle tasks follow, and last the backups, which get no request even if the site wakes up. Equals keep their order.
[[nodiscard]] std::vector<TaskRenewal*> order_renewals(const std::vector<TaskRenewal*>& tasks, const TaskTable& earlier,
                                                       const TaskTable& now);

}  // namespace shoal::cli
