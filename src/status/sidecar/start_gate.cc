#include "status/sidecar/start_gate.h"

#include <algorithm>
#include <map>
#include <utility>

namespace shoal::status {
namespace {

/// ServedElsewhere looks tasks up in another sidecar's list of servers.
class ServedElsewhere {
 public:
  ServedElsewhere(const admin::SidecarServers& list, std::string_view default_backend) {
    for (const admin::Server& server : list.servers) {
      const bool is_held = server.state == admin::ServerState::kHeld;
      if (!is_held && server.state != admin::ServerState::kServing && server.state != admin::ServerState::kStandby)
        continue;
      // A task that names no backend joins each sidecar's default backend, which may have another name there.
      for (const std::string_view backend : {std::string_view(server.pool), default_backend}) {
        is_held_[{backend, server.address}] = is_held;
        is_held_[{backend, server.node}] = is_held;
      }
    }
  }

  [[nodiscard]] bool has(const ReportedTask& task) const {
    const auto found = is_held_.find({task.backend, task.address.empty() ? task.node : task.address});
    // The removal floor also holds a task that is merely gone.
    return found != is_held_.end() && (!found->second || task.is_unready);
  }

 private:
  std::map<std::pair<std::string_view, std::string_view>, bool> is_held_;
};

struct BackendTally {
  std::size_t tasks = 0;
  std::size_t served = 0;
  std::size_t served_elsewhere = 0;  // This is the highest number at any other sidecar.
  const ReportedTask* example = nullptr;
};

std::string cause_of(const ReportedTask& task) {
  if (task.reason.empty()) return {};
  return "; " + (task.node.empty() ? task.address : task.node) + ": " + task.reason;
}

/// Returns true if there are other sidecars, and each has listed its servers and does not serve this task.
bool is_refused_by_all(const ReportedTask& task, std::string_view default_backend,
                       const std::vector<admin::SidecarServers>& others) {
  return !others.empty() && std::all_of(others.begin(), others.end(), [&](const admin::SidecarServers& list) {
    return list.error.empty() && !ServedElsewhere(list, default_backend).has(task);
  });
}

}  // namespace

std::vector<ReportedTask> announced_tasks(const sidecar::Core& core,
                                          const std::function<bool(const sidecar::TaskRecord&)>& is_in_file) {
  std::vector<ReportedTask> out;
  for (std::uint32_t i = 0; i < core.registry().size(); ++i) {
    const sidecar::TaskRecord& record = core.registry()[i];
    if (!record.used || !record.announcement.exists() || !record.is_present() || record.is_remembered()) continue;
    const bool is_ready = record.announcement->state == announce::TaskState::kReady;
    if ((!is_ready && record.servable) || record.departs() || record.wish != announce::Wish::kNone) continue;
    if (core.registry().claim_of(record).is_taken()) continue;
    const announce::Standing standing = core.standing(record, record.announcement->generation);
    if (standing.by_operator) continue;
    out.push_back({.backend = std::string(record.announcement->pool.view()),
                   .node = std::string(record.by_key ? "" : record.node.view()),
                   .address = std::string(to_text(record.endpoint()).view()),
                   .is_served = is_in_file ? is_in_file(record) : standing.in_rotation && !standing.lacks_route,
                   .is_excluded = objection(record, core.options().policy) == sidecar::Objection::kPoolNotAllowed,
                   .is_unready = !is_ready,
                   .reason = std::string(is_ready ? standing.reason_text.view() : "HAProxy cannot take its server")});
  }
  return out;
}

bool has_inherited_servers(const sidecar::Core& core) {
  bool has_one = false;
  core.each_server([&](const sidecar::ServerView& server) {
    const bool is_inherited = server.fact == sidecar::Registry::kNone || core.registry()[server.fact].is_remembered();
    has_one = has_one || (is_inherited && server.observed.in_rotation());
  });
  return has_one;
}

std::string why_cannot_serve(const std::vector<ReportedTask>& tasks, std::string_view default_backend,
                             const std::vector<admin::SidecarServers>* others) {
  std::map<std::string_view, BackendTally> backends;
  for (const ReportedTask& task : tasks) {
    if (task.is_excluded) continue;
    BackendTally& backend = backends[task.backend];
    ++backend.tasks;
    backend.served += task.is_served ? 1 : 0;
    if (others == nullptr) backend.served_elsewhere = backend.tasks;
    if (!task.is_served && (backend.example == nullptr || backend.example->reason.empty())) backend.example = &task;
  }
  for (std::size_t i = 0; others != nullptr && i < others->size(); ++i) {
    const ServedElsewhere elsewhere((*others)[i], default_backend);
    std::map<std::string_view, std::size_t> counts;
    for (const ReportedTask& task : tasks) {
      if (task.is_excluded || !elsewhere.has(task)) continue;
      std::size_t& highest = backends[task.backend].served_elsewhere;
      highest = std::max(highest, ++counts[task.backend]);
    }
  }
  for (const auto& [name, backend] : backends) {
    if (2 * backend.served >= backend.served_elsewhere) continue;
    return "this new sidecar serves " + std::to_string(backend.served) + " of the " + std::to_string(backend.tasks) +
           " tasks of the backend `" + std::string(name) + "`" +
           (others == nullptr ? "" : ", and another serves " + std::to_string(backend.served_elsewhere)) +
           cause_of(*backend.example);
  }
  if (tasks.empty() || std::any_of(tasks.begin(), tasks.end(), [](const auto& task) { return task.is_served; }))
    return {};
  if (tasks.size() == 1 && others != nullptr && is_refused_by_all(tasks.front(), default_backend, *others)) return {};
  return "this new sidecar serves none of the tasks that are ready" + cause_of(tasks.front());
}

}  // namespace shoal::status
