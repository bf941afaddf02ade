#include "status/task/task_metrics.h"

#include <vector>

namespace shoal::status {

void measure_task(admin::Exposition& out, const TaskReport& report, const admin::TaskStatus& task) {
  out.gauge("shoal_worker_up", "Whether the worker is ready and healthy.");
  out.value(report.own.worker == admin::WorkerPhase::kReady ? 1 : 0);
  out.counter("shoal_worker_restarts_total", "Worker restarts.");
  out.value(task.restarts);
  out.counter("shoal_task_drains_cut_total", "Drains cut short before the last request completed.");
  out.value(report.own.drains_cut);
  out.counter("shoal_task_requests_cut_total", "Requests possibly in flight when a drain was cut short.");
  out.value(report.own.requests_cut);
  out.gauge("shoal_task_state", "Task state; 1 for the current state.");
  for (const admin::TaskState state : admin::known_values<admin::TaskState>()) {
    out.value({{"state", word_of(state)}}, task.state == state ? 1 : 0);
  }
  out.gauge("shoal_task_proxies_in_rotation",
            "HAProxy instances that have the task in rotation or on standby, by backend.");
  const std::vector<announce::AnnouncerSet::Backend>& backends = report.sidecars.backends();
  for (const announce::AnnouncerSet::Backend& backend : backends) {
    if (!report.own.is_portless) out.value({{"backend", backend.of.pool}}, backend.announcer->proxies_in_rotation());
  }
  out.gauge("shoal_task_registered", "Whether the task is registered in etcd.");
  if (report.own.registered != admin::Registered::kUnasked)
    out.value(report.own.registered == admin::Registered::kYes ? 1 : 0);
  measure_blockers(out, admin::kCausesOfTask, report.blockers());
  out.gauge("shoal_task_out_by_hand", "Whether an operator has taken the task out of rotation.");
  out.value(report.is_out_by_hand() ? 1 : 0);
  out.gauge("shoal_task_weight", "Weight announced by the task, by backend.");
  for (const admin::ServiceRow& service : task.services) out.value({{"backend", service.pool}}, service.weight);
  const auto each_queue = [&](auto&& number) {
    for (std::size_t i = 0; i < task.services.size(); ++i) {
      const admin::ServiceRow& service = task.services[i];
      // A service has one row per backend but only one accept queue, so report only its first row.
      const bool is_first = i == 0 || task.services[i - 1].name != service.name;
      if (is_first && service.accept_queue) out.value({{"service", service.name}}, number(*service.accept_queue));
    }
  };
  out.gauge("shoal_accept_queue", "Connections waiting in the accept queue.");
  each_queue([](const admin::AcceptQueue& queue) { return queue.depth; });
  out.gauge("shoal_accept_queue_limit", "Capacity of the accept queue.");
  each_queue([](const admin::AcceptQueue& queue) { return queue.limit; });
  out.gauge("shoal_accept_queue_highest",
            "Peak length of the accept queue since the task started, sampled every second.");
  each_queue([](const admin::AcceptQueue& queue) { return queue.highest; });
}

}  // namespace shoal::status
