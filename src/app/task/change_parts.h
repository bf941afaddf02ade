// ChangeParts bundles the references that the drivers of a task's renewals and reloads need. The referenced objects
// must outlive those drivers.
#pragma once

#include "app/task/before_gate.h"
#include "app/task/task_parts.h"
#include "app/task/task_renewal.h"
#include "app/task/worker_releases.h"
#include "app/task/worker_settings.h"

namespace shoal::app {

struct ChangeParts {
  const TaskParts& task;
  TaskRenewal& renewal;
  BeforeGate& before;
  WorkerSettings& settings;
  WorkerReleases& releases;
};

}  // namespace shoal::app
