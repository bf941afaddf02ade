// Exports a task's metrics, which cover its worker, its state in HAProxy and etcd, and its accept queues. A task is a
// `shoal task` process, and its worker is the user's server that it runs.
#pragma once

#include "admin/exposition.h"
#include "admin/status.h"
#include "status/task/task_report.h"

namespace shoal::status {

void measure_task(admin::Exposition& out, const TaskReport& report, const admin::TaskStatus& task);

}  // namespace shoal::status
