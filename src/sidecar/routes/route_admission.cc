#include "sidecar/routes/route_admission.h"

#include <string>
#include <string_view>

#include "sidecar/table/former_servers.h"

namespace shoal::sidecar {
namespace {

/// Returns true if a HAProxy uses a failed task's server, or is about to use it again. While the sidecar cannot query
/// HAProxy, as during a reload, the server's last known state is used.
bool may_get_requests(const Core& core, const TaskRecord& record) {
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    const HaproxyInstance& haproxy = core.instance(proxy);
    const Server* const server = haproxy.find(record);
    if (server == nullptr) continue;
    if (haproxy.has_read() ? server->gets_requests() : server->was_in_rotation()) return true;
    if (server->decision().is_kept() && !server->has_failed_check()) return true;
  }
  return false;
}

/// Returns true if the task is known only from the state file, which has no routes. For a protected task this lasts
/// until it has announced itself again, because it must not count as a task without protection meanwhile.
bool is_restored(const TaskRecord& record) {
  return record.is_remembered() || (record.announcement->role.is_protected && !record.announcement->role.has_routes);
}

}  // namespace

bool may_be_open(const Server& server) {
  const auto is_open = [](const Observed& shown) { return shown.present && !shown.in_maintenance(); };
  return is_open(server.observed()) || is_open(server.last_known()) || server.retry.is_in_doubt() ||
         wants_rotation(server.decision().goal);
}

std::optional<route::Names> unheard_backends(const Core& core) {
  route::Names out;
  for (std::size_t proxy = 0; proxy < core.proxies(); ++proxy) {
    if (!core.instance(proxy).has_read()) return std::nullopt;
    for (const Server& server : core.instance(proxy).table().rows()) {
      if (!server.used || server.adoption.is_foreign() || !may_be_open(server)) continue;
      const TaskRecord* const task = present_or_moved_task(server, core.registry());
      if (task == nullptr || is_restored(*task)) out.emplace(server.backend.view());
    }
  }
  return out;
}

bool RouteAdmission::admits(std::int64_t unix_ms, const Published& published, const TaskRecord& record, bool is_allowed,
                            bool is_ready) {
  return routes_admit(unix_ms, published.routes, record, is_allowed, is_ready) && is_cleared(record, published.changes);
}

bool RouteAdmission::is_cleared(const TaskRecord& record, std::uint64_t published_changes) {
  if (!record.announcement.exists() || !record.announcement->role.is_protected) return true;
  Clearance wanted{std::string(record.node.view()), record.announcement->generation.start_id};
  if (is_restored(record)) {
    // The task's demand was saved with the routes before the task entered rotation, but that file may be lost.
    if (!router_.rules().applies_options || !router_.demands().protects(record.announcement->pool.view())) return false;
    wanted.is_open = true;
    cleared_[record.index] = std::move(wanted);
    return true;
  }
  const route::Declaration* const declaration = declared_.find(record);
  const auto known = cleared_.find(record.index);
  const bool was_cleared = known != cleared_.end() && known->second.node == wanted.node &&
                           known->second.start_id == wanted.start_id &&
                           (declaration == nullptr || known->second.declaration.value_or(*declaration) == *declaration);
  const route::Grant* const verdict = router_.verdict(record.index);
  // A task that says it is protected, but whose options say otherwise, may come from a later release or be damaged.
  const bool is_enforced = verdict != nullptr && declaration != nullptr && declaration->is_protected();
  if (!was_cleared && (!is_enforced || published_changes < verdict->protected_from)) {
    if (is_enforced) unpublished_.insert(record.index);
    return false;
  }
  if (declaration != nullptr) wanted.declaration = *declaration;
  wanted.is_open = was_cleared && known->second.is_open;
  cleared_[record.index] = std::move(wanted);
  return true;
}

bool RouteAdmission::withholds(const TaskRecord& record, std::uint64_t published_changes) {
  const route::Task* const task = router_.admitted_task(record.index);
  // The router forgets a task that stops or has failed. Its server is on its way out, and must not be opened again.
  if (task == nullptr) return record.is_withheld;
  const auto known = cleared_.find(record.index);
  if (!task->declaration.is_protected() || known == cleared_.end()) return false;
  const std::optional<std::uint64_t> from = router_.protected_from(record.index);
  bool& is_open = known->second.is_open;
  is_open = from && (is_open || published_changes >= *from);
  if (from && !is_open) unpublished_.insert(record.index);
  return !is_open;
}

bool RouteAdmission::routes_admit(std::int64_t unix_ms, const route::Routes& published, const TaskRecord& record,
                                  bool is_allowed, bool is_ready) {
  const std::uint32_t id = record.index;
  const bool counts =
      is_allowed && record.announcement.exists() && !record.announcement.has_departed() && !is_restored(record);
  if (const auto* verdict = router_.verdict(id); counts && record.membership.has_failed() && verdict != nullptr) {
    if (failed_.insert(id).second) router_.note_stop(unix_ms, id);
    return verdict->is_admitted;
  }
  failed_.erase(id);
  const route::Declaration none;
  const route::Declaration* const declaration = record.announcement->role.has_routes ? declared_.find(record) : &none;
  if (!counts || !record.is_present() || declaration == nullptr) {
    router_.note_stop(unix_ms, id);
    forget(id);
    return declaration != nullptr || !record.is_present();
  }
  const std::string_view backend = record.announcement->pool.view();
  // If the router had forgotten this task, its protection may have left the map. The task then needs a new clearance,
  // unless it came from the state file and its saved demand still applies.
  if (const auto known = cleared_.find(id); known != cleared_.end() && router_.verdict(id) == nullptr) {
    if (known->second.declaration || !router_.demands().protects(backend)) cleared_.erase(known);
  }
  route::Task task{std::string(backend), *declaration, is_ready};
  task.former = declared_.former(record);
  if (permit_of_) task.permit = permit_of_(record.token);
  if (task.former) carry_clearance_over(record, *declaration);
  roles_.assign(record, router_.task(id), task);
  const auto& verdict = router_.set_task(unix_ms, id, std::move(task));
  if (!verdict.is_in(published, backend)) unpublished_.insert(id);
  if (!verdict.is_admitted) cleared_.erase(id);
  return verdict.is_admitted;
}

void RouteAdmission::carry_clearance_over(const TaskRecord& record, const route::Declaration& declaration) {
  const route::Task* const before = router_.admitted_task(record.index);
  if (before == nullptr || !before->is_ready || before->declaration == declaration) return;
  if (before->declaration.is_protected() && !cleared_.contains(record.index)) return;
  cleared_[record.index] = {std::string(record.node.view()), record.announcement->generation.start_id, declaration,
                            !record.is_withheld};
}

void RouteAdmission::forget(std::uint32_t record) {
  router_.remove_task(record);
  unpublished_.erase(record);
}

bool RouteAdmission::release_failed_tasks() {
  const std::size_t released = std::erase_if(failed_, [this](std::uint32_t id) {
    const TaskRecord& record = core_.registry()[id];
    const bool is_served = record.used && may_get_requests(core_, record);
    if (!is_served) forget(id);
    return !is_served;
  });
  return released > 0;
}

}  // namespace shoal::sidecar
