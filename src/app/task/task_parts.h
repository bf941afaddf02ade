// The objects that the drain, the departure and the renewal of a task work with. They outlive all of those.
#pragma once

#include "app/task/announcements.h"
#include "app/task/etcd_keys.h"
#include "app/task/task_services.h"
#include "app/worker/worker.h"
#include "task/supervisor.h"

namespace shoal::app {

struct TaskParts {
  reactor::Loop& loop;
  const config::Config& config;
  Log& log;
  Worker& workers;
  TaskServices& services;
  Announcements& announcements;
  EtcdKeys& etcd;
  task::Supervisor& supervisor;
};

}  // namespace shoal::app
