#include "status/task/task_report.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "status/task/sidecar_answers.h"

namespace shoal::status {
namespace {

admin::TaskFacts health_facts(const TaskReport& report, Instant since, std::string_view why_not) {
  admin::TaskFacts out;
  out.worker = report.own.worker;
  out.stopping = report.own.stopping;
  out.proxies = report.sidecars.proxies_in_rotation(since);
  out.why_not = why_not;
  out.registered = report.own.registered;
  out.etcd_trouble = report.own.etcd_trouble;
  out.worker_fault = report.own.worker_fault;
  out.has_sidecars = report.sidecars.sidecars_here() > 0;
  out.idle_reason = why_idle(report.sidecars);
  out.fails_untried = report.own.fails_untried;
  out.is_refused = report.own.is_refused;
  out.by_hand = report.is_out_by_hand();
  return out;
}

/// A task without a port needs no HAProxy.
std::optional<admin::Health> health_without_port(const TaskCondition& own) {
  if (!own.is_portless || own.worker != admin::WorkerPhase::kReady || own.stopping) return std::nullopt;
  return admin::Health{true, "the worker is ready, and has no port"};
}

}  // namespace

bool TaskReport::counts_proxies() const {
  if (own.is_portless) return false;
  return own.registered == admin::Registered::kUnasked || sidecars.sidecars_here() > 0;
}

bool TaskReport::is_out_by_hand() const { return own.has_wish || is_out_only_by_operator(sidecars); }

/// Returns the etcd problems that keep the task from registering. EtcdRegistrar logs when they begin and end.
admin::Blockers TaskReport::blockers() const {
  const bool is_refused = own.registered == admin::Registered::kNo && !own.etcd_trouble.empty();
  admin::Blockers out;
  if (!is_refused && own.registered != admin::Registered::kOutOfReach) return out;
  const bool has_key = is_refused && own.has_earlier_keys;
  add_blocker(out, admin::kCauseEtcd, own.name,
              has_key ? std::string(own.etcd_trouble) : admin::why_not_registered(own.registered, own.etcd_trouble),
              has_key ? "the sidecars go by the key's earlier value" : "it gets no requests, or fewer than it could",
              admin::etcd_fix(own.etcd_trouble), true);
  return out;
}

admin::Health TaskReport::health() const {
  const std::string why_not = why_not_served(sidecars, Instant{});
  return health_without_port(own).value_or(latch.health(health_facts(*this, Instant{}, why_not)));
}

admin::Health TaskReport::ready(Instant since) const {
  const std::string why_not = why_not_served(sidecars, since);
  return health_without_port(own).value_or(latch.ready(health_facts(*this, since, why_not)));
}

void TaskReport::fill(Instant now, Instant since, admin::TaskStatus task, admin::Status& out) const {
  out.health = health();
  out.ready = ready(since);
  out.blockers = blockers();
  task.by_hand = is_out_by_hand();
  fill_answers(sidecars, now, task);
  out.task = std::move(task);
}

std::vector<admin::Server> TaskReport::servers(const admin::TaskStatus& task) const {
  std::vector<admin::Server> out;
  for (std::size_t i = 0; i < sidecars.backends().size() && i < task.services.size(); ++i) {
    sidecars.backends()[i].announcer->each_sidecar(
        [&](const SidecarAnswer& sidecar) { out.push_back(server_row(sidecar, task.services[i], own)); });
  }
  return out;
}

void observe_rotation(const announce::AnnouncerSet& sidecars, const TaskCondition& own, admin::TaskHealth& latch) {
  const bool is_asked = own.registered != admin::Registered::kUnasked;
  if (is_asked && own.registered != admin::Registered::kYes) return;
  const TaskReport report{sidecars, latch, own};
  latch.observe(own.worker, report.counts_proxies() ? sidecars.proxies_in_rotation(Instant{}) : UINT32_MAX);
}

}  // namespace shoal::status
