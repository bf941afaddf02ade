#include "sidecar/routes/version_follower.h"

#include <algorithm>
#include <utility>

#include "sidecar/table/former_servers.h"

namespace shoal::sidecar {

VersionFollower::Inputs VersionFollower::inputs_of(std::uint64_t published_changes) const {
  return {core_.file_changes(), core_.shares().changes(), router_.changes(), published_changes,
          router_.facts().knowledge.has_all_tasks};
}

bool VersionFollower::is_due(std::uint64_t published_changes) const { return seen_ != inputs_of(published_changes); }

void VersionFollower::poll(std::int64_t unix_ms, const HaproxyState& haproxy, std::vector<std::uint32_t>& news) {
  const Inputs inputs = inputs_of(haproxy.published_changes);
  if (std::exchange(seen_, inputs) == inputs && switching_.empty() && !has_stand_ins_) return;
  std::erase_if(awaited_, [&](const auto& row) { return row.second <= haproxy.published_changes; });
  switching_.clear();
  has_versions_ = has_versions_ || core_.shares().is_active();
  if (core_.shares().is_awaited() || !has_versions_) return;
  has_versions_ = false;

  const std::uint64_t changes = router_.changes();
  std::set<std::string> touched;
  update_roles(unix_ms, touched, news);
  for (const auto& [backend, versions] : router_.versions()) {
    const bool has_version = !versions.rbegin()->empty() || router_.demands().has_ending(backend);
    if (!has_version && core_.shares().find(backend) == nullptr) continue;
    has_versions_ = true;
    const std::uint64_t before = router_.changes();
    router_.follow(unix_ms, backend, admission_.roles().choice_of(backend, versions));
    if (router_.demands().has_ending(backend) && !is_exposed(backend, haproxy)) {
      router_.end_demands(backend);
      router_.follow(unix_ms, backend, admission_.roles().choice_of(backend, versions));
    }
    if (router_.demands().has_ending(backend)) switching_.insert(backend);
    if (router_.changes() != before) touched.insert(backend);
  }
  for (const std::string& backend : touched) {
    if (router_.changes() != changes) awaited_[backend] = router_.changes();
  }
  for (std::uint32_t id = 0; id < core_.registry().size(); ++id) {
    const TaskRecord& record = core_.registry()[id];
    const route::Task* const task = router_.admitted_task(id);
    if (task == nullptr || !record.used) continue;
    if (record.is_withheld && route::may_serve(task->role)) switching_.insert(task->backend);
    if (admission_.withholds(record, haproxy.published_changes) != record.is_withheld) news.push_back(id);
  }
}

void VersionFollower::update_roles(std::int64_t unix_ms, std::set<std::string>& touched,
                                   std::vector<std::uint32_t>& news) {
  admission_.roles().survey();
  has_stand_ins_ = false;
  for (std::uint32_t id = 0; id < core_.registry().size(); ++id) {
    const route::Task* const known = router_.task(id);
    if (known == nullptr || !core_.registry()[id].used) continue;
    route::Task task{known->backend, {}, known->is_ready};
    admission_.roles().assign(core_.registry()[id], known, task);
    const announce::BackendRole& role = core_.registry()[id].announcement->role;
    has_stand_ins_ = has_stand_ins_ || (task.role == route::Role::kStandIn && role.is_protected && !role.is_backup);
    has_versions_ = has_versions_ || !task.version.empty();
    const bool has_same_part = task.role == known->role && task.is_canary == known->is_canary;
    if (has_same_part && task.version == known->version && task.revision == known->revision) continue;
    touched.insert(task.backend);
    task.declaration = known->declaration;
    task.former = known->former;
    task.permit = known->permit;
    const route::Grant before = *router_.verdict(id);
    if (router_.set_task(unix_ms, id, std::move(task)) != before) news.push_back(id);
  }
  // A task may have left the options to one whose role has changed after its own.
  if (touched.empty() || !router_.needs_review()) return;
  const std::vector<std::uint32_t> changed = router_.review(unix_ms);
  news.insert(news.end(), changed.begin(), changed.end());
}

bool VersionFollower::is_covered(const Server& server) const {
  const TaskRecord* const task = present_or_moved_task(server, core_.registry());
  if (task == nullptr) return false;
  if (router_.admitted_task(task->index) != nullptr) return router_.protected_from(task->index).has_value();
  // A departure does not say whether the task was protected.
  return !server.is_protected && !task->announcement->role.is_protected && !task->departs();
}

bool VersionFollower::is_exposed(std::string_view backend, const HaproxyState& haproxy) const {
  if (haproxy.is_loading) return true;
  for (std::size_t proxy = 0; proxy < core_.proxies(); ++proxy) {
    const HaproxyInstance& instance = core_.instance(proxy);
    if (!instance.has_read()) return true;
    for (const Server& server : instance.table().rows()) {
      if (!server.used || server.backend != backend || server.adoption.is_foreign()) continue;
      if (may_be_open(server) && !is_covered(server)) return true;
    }
  }
  // A HAProxy that starts reads the servers from the file, and gets the new map along with them.
  return std::any_of(haproxy.file_servers.begin(), haproxy.file_servers.end(), [&](const haproxy::FileServer& line) {
    if (line.pool != backend || !line.is_protected || line.is_disabled) return false;
    const Server* const server = core_.instance(0).table().find_server(backend, line.name.view());
    return server == nullptr || !is_covered(*server);
  });
}

bool VersionFollower::is_behind(std::string_view backend) const {
  if (!core_.has_read_a_table()) return false;
  return seen_.rules != core_.shares().changes() || switching_.contains(backend) || awaited_.contains(backend);
}

}  // namespace shoal::sidecar
