// TaskParts bundles the references that TaskDrain, TaskDeparture, TaskRenewal and TaskStatements need. The referenced
// objects must outlive those users.
#pragma once

#include "app/control/haproxy_directory.h"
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
  HaproxyDirectory& haproxies;
};

}  // namespace shoal::app
