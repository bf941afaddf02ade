#include "app/task/worker_setup.h"

#include "app/task/etcd_registrar.h"
#include "app/worker/attached_server.h"
#include "app/worker/worker_processes.h"

namespace shoal::app {
namespace {

task::Restart restart_of(config::Restart restart) {
  switch (restart) {
    case config::Restart::kNever: return task::Restart::kNever;
    case config::Restart::kOnFailure: return task::Restart::kOnFailure;
    case config::Restart::kOnceReady: return task::Restart::kOnceReady;
    case config::Restart::kAlways: return task::Restart::kAlways;
  }
  SHOAL_UNREACHABLE();
}

}  // namespace

std::unique_ptr<Worker> make_worker(reactor::Loop& loop, const config::Config& config, ProcessLog& log, Rng rng,
                                    WorkerHandler& handler) {
  if (config.task.attach) return std::make_unique<AttachedServer>(loop, config, log.log(), rng, handler);
  return std::make_unique<WorkerProcesses>(loop, config, log, rng, handler);
}

task::Supervisor::Options supervisor_options(const config::Config& config) {
  task::Supervisor::Options options;
  options.drain_timeout = config.task.drain_timeout;
  options.stop_timeout = config.task.stop_timeout;
  options.is_attached = config.task.attach.has_value();
  options.ready_timeout = config.worker.ready_timeout;
  options.stop_signal = config.worker.stop_signal;
  options.signals_leader_only = config.worker.signal_scope == config::SignalScope::kLeader;
  options.restart = restart_of(config.worker.restart);
  options.backlog_wait = config.worker.backlog_wait;
  if (!config.etcd.endpoints.empty()) options.aside_most += EtcdRegistrar::kControllersAct;
  return options;
}

void follow_settings(task::Supervisor& supervisor, task::Renewer& renewer, const config::Worker& worker) {
  supervisor.set_start_rules(worker.ready_timeout, restart_of(worker.restart));
  renewer.set_probation(worker.probation);
}

}  // namespace shoal::app
