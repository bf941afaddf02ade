#include "app/task/task_view.h"

#include <string>
#include <utility>
#include <vector>

#include "app/etcd/etcd_files.h"
#include "config/audience.h"
#include "status/task/task_metrics.h"

namespace shoal::app {

TaskView::TaskView(Announcements& announcements, const config::Config& config, Source source)
    : announcements_(announcements),
      etcd_(config.etcd),
      source_(std::move(source)),
      health_(config.health.min_proxies),
      join_{config.node.local, !config.gossip.join.empty(), config::has_routes(config.task)} {}

status::TaskReport TaskView::report() const { return {announcements_.announcers(), health_, source_.facts()}; }

admin::TaskStatus TaskView::own_status(Instant now) const {
  admin::TaskStatus task;
  source_.fill(now, task);
  return task;
}

void TaskView::observe(Instant) { status::observe_rotation(announcements_.announcers(), source_.facts(), health_); }

void TaskView::refresh(Instant now, Instant since) {
  announcements_.confirm(since);
  observe(now);
}

/// A HAProxy that a sidecar has been connected to since it accepted us is told by its next answer alone.
bool TaskView::health_is_open() const {
  return !health_.is_latched() && source_.facts().worker == admin::WorkerPhase::kReady;
}

admin::Health TaskView::health(Instant) const { return report().health(); }

admin::Health TaskView::ready(Instant, Instant since) const { return report().ready(since); }

void TaskView::fill(Instant now, Instant since, admin::Status& out) const {
  admin::TaskStatus task = own_status(now);
  report().fill(now, since, std::move(task), out);
}

std::vector<admin::Server> TaskView::servers(Instant now) const {
  const admin::TaskStatus task = own_status(now);
  return report().servers(task);
}

void TaskView::find_trouble(Instant now, Instant since, std::vector<admin::Finding>& out) const {
  const admin::TaskStatus task = own_status(now);
  const status::WorkerTrouble& trouble = source_.worker_trouble();
  const status::HostFacts host{announcements_.own_address(), trouble.seen, trouble.fix, source_.open_ports(), join_};
  status::find_in_task(report(), task, host, since, out);
  find_etcd_certificate_expiry(etcd_, out);
}

void TaskView::measure(Instant now, admin::Exposition& out) const {
  const admin::TaskStatus task = own_status(now);
  status::measure_task(out, report(), task);
}

std::string_view TaskView::take_line() { return line_.take(report()); }

}  // namespace shoal::app
