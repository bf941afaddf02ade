#include "app/proxy/routes/mixed_backend_watch.h"

#include <utility>

#include "route/mixed_backends.h"
#include "status/routes/mixed_backend_finding.h"

namespace shoal::app {
namespace {

// The check is delayed so that it runs only once when many tasks start together.
constexpr Duration kMixedLookDelay = 1s;
constexpr std::size_t kMixedBackendsMax = 32;

}  // namespace

MixedBackendWatch::MixedBackendWatch(reactor::Loop& loop, Log& log, const sidecar::Registry& registry,
                                     const route::Router& router)
    : loop_(loop), log_(log), registry_(registry), router_(router), timer_(loop, [this] { log_news(); }) {}

void MixedBackendWatch::on_tasks_changed() {
  if (timer_.deadline() == kNever) timer_.at(loop_.now() + kMixedLookDelay);
}

void MixedBackendWatch::find_trouble(std::vector<admin::Finding>& out) const {
  std::vector<const route::Task*> tasks;
  for (std::uint32_t id = 0; id < registry_.size(); ++id) {
    const route::Task* const task = router_.admitted_task(id);
    // Skip a task's entry in the registry if another entry already owns the same address. The same task can appear
    // through both gossip and etcd. An etcd key written by a third-party tool lacks the task's routes, so the duplicate
    // would look like a different service.
    if (task == nullptr || registry_.claim_of(registry_[id]).is_taken()) continue;
    // Skip a backup server that declares no route, such as a maintenance page, because it is meant to serve any route.
    if (registry_[id].announcement->role.is_backup && task->declaration.routes.empty()) continue;
    tasks.push_back(task);
  }
  const std::vector<route::MixedBackend> mixed = find_mixed_backends(tasks, router_.rules().fixed);
  for (std::size_t i = 0; i < mixed.size() && i < kMixedBackendsMax; ++i) {
    out.push_back(status::mixed_finding(mixed[i]));
  }
}

void MixedBackendWatch::log_news() {
  std::vector<admin::Finding> found;
  find_trouble(found);
  const std::set<std::string> before = std::exchange(logged_, {});
  for (const admin::Finding& finding : found) {
    logged_.insert(finding.backend);
    if (before.contains(finding.backend)) continue;
    log_.warn("a backend's tasks have no route in common",
              {{"backend", finding.backend}, {"reason", finding.seen}, {"fix", finding.fix}});
  }
}

}  // namespace shoal::app
