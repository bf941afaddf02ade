#include "cli/wait/wait_verdict.h"

#include <algorithm>
#include <map>

#include "admin/maintenance.h"
#include "cli/control_text.h"
#include "cli/tasks/task_choice.h"

namespace shoal::cli {
namespace {

bool serves_everywhere(const admin::Server& server) {
  return (server.state == admin::ServerState::kServing || server.state == admin::ServerState::kStandby) &&
         server.proxies > 0 &&
         server.proxies_in_rotation + server.proxies_standby + server.proxies_excused >= server.proxies;
}

/// Returns true if the server is out of rotation and has no request in flight. The states "ejected" and "waiting" do
/// not count as out, because such servers enter rotation automatically.
bool is_out_and_idle(const admin::Server& server) {
  return (server.state == admin::ServerState::kOut || server.state == admin::ServerState::kGone ||
          server.state == admin::ServerState::kRefused) &&
         server.proxies_in_rotation + server.proxies_standby == 0 && server.requests_now.value_or(0) == 0;
}

std::string condition_text(const admin::Server& server) {
  std::string out = std::string(server.state.text()) + " in the backend " + server.pool;
  const std::uint32_t there = server.proxies_in_rotation + server.proxies_standby;
  if (there > 0 && there < server.proxies) {
    out += ", in " + std::to_string(there) + " of " + std::to_string(server.proxies) + " HAProxies";
  }
  if (const std::uint64_t now = server.requests_now.value_or(0); now > 0) {
    out += ", with " + std::to_string(now) + (now == 1 ? " request" : " requests");
  }
  return server.reason.empty() ? out : out + ": " + server.reason;
}

class WaitJudge {
 public:
  WaitJudge(const WaitGoal& goal, const ClusterSnapshot& snapshot) : goal_(goal), snapshot_(snapshot) {}

  WaitVerdict judge() {
    collect_rows();
    check_sidecars();
    const bool is_all_told = out_.missing.empty();
    const bool wants_serving = goal_.kind == WaitGoal::Kind::kServing;
    for (const auto& [name, rows] : tasks_) {
      out_.tasks += (wants_serving ? is_serving(name, rows) : is_left_over(name, rows)) ? 1 : 0;
    }
    check_members();
    out_.holds = is_all_told && (wants_serving ? out_.tasks >= goal_.count : out_.missing.empty());
    if (out_.holds) out_.missing.clear();
    const std::string tasks = (out_.tasks == 1 ? " task" : " tasks") + choice_text(goal_.tags, goal_.backend);
    out_.summary =
        std::to_string(out_.tasks) + tasks +
        (wants_serving ? " serving or on standby, " + std::to_string(goal_.count) + " wanted" : " still active");
    if (goal_.kind == WaitGoal::Kind::kIdle && out_.holds) {
      out_.summary = "no request is in flight" + choice_text({}, goal_.backend);
    }
    return std::move(out_);
  }

 private:
  using Row = ServerAtSidecar;

  [[nodiscard]] bool is_named(const std::string& name) const {
    return goal_.names.empty() || std::binary_search(goal_.names.begin(), goal_.names.end(), name);
  }
  [[nodiscard]] bool has_backend(const admin::SidecarServers& sidecar, const std::string& backend) const {
    return !snapshot_.absent_backends.contains(backend_at(sidecar.name, backend));
  }
  void miss(const std::string& who, const std::string& why) { out_.missing.push_back(plain_text(who + ": " + why)); }

  void collect_rows() {
    const TaskTable table(snapshot_);
    for (const auto& [name, task] : table.rows()) {
      for (const Row& row : task.servers) {
        const admin::Server& server = *row.server;
        if (!goal_.backend.empty() && server.pool != goal_.backend) continue;
        // When we wait for tasks to go away, a server with unknown tags counts as a match, to be safe.
        const bool has_tags = server.tags ? has_all_tags(*server.tags, goal_.tags)
                                          : goal_.tags.empty() || goal_.kind != WaitGoal::Kind::kServing;
        if (!has_tags || !is_named(name)) continue;
        tasks_[name].push_back(row);
        if (server.is_backend_in_maintenance) out_.in_maintenance.insert(server.pool);
      }
    }
  }

  void check_sidecars() {
    if (snapshot_.sidecars.empty()) out_.missing.emplace_back("no running sidecar is known");
    for (const admin::SidecarServers& sidecar : snapshot_.sidecars) {
      if (!sidecar.error.empty()) {
        miss("sidecar " + sidecar.name, sidecar.error);
      } else if (!sidecar.doubt.empty() && (goal_.backend.empty() || has_backend(sidecar, goal_.backend))) {
        miss("sidecar " + sidecar.name, sidecar.doubt);
      }
    }
  }

  bool is_serving(const std::string& name, const std::vector<Row>& rows) {
    std::set<std::string> backends;
    for (const Row& row : rows) {
      if (row.server->state != admin::ServerState::kGone) backends.insert(row.server->pool);
    }
    const std::size_t missed_before = out_.missing.size();
    bool serves_somewhere = false;
    for (const admin::SidecarServers& sidecar : snapshot_.sidecars) {
      for (const std::string& backend : backends) {
        if (!sidecar.error.empty()) continue;
        const admin::Server* const server = best_row(rows, sidecar, backend);
        // `proxies_excused` counts the HAProxies where the server fails its check but is tolerated, because its task
        // passes in another backend (health.any_of). Such a server does not count as serving if the user asked for this
        // particular backend.
        if (server != nullptr && serves_everywhere(*server) &&
            (goal_.backend.empty() || server->proxies_excused == 0)) {
          serves_somewhere = true;
          continue;
        }
        out_.backends.insert(backend);
        // We skip a sidecar that lacks the backend, unless it lists the server as "waiting", which means that the
        // backend is about to be created.
        const bool is_coming = server != nullptr && server->state == admin::ServerState::kWaiting;
        if (!has_backend(sidecar, backend) && !is_coming) continue;
        miss(name + " at " + sidecar.name,
             server == nullptr ? "no server in the backend " + backend : condition_text(*server));
      }
    }
    if (out_.missing.size() > missed_before) return false;
    if (!serves_somewhere) miss(name, condition_text(*rows[0].server));
    return serves_somewhere;
  }

  /// Returns the task's server in this backend at this sidecar, or null. A server from an earlier run of the task may
  /// still be listed too, so we prefer a server that is serving.
  static const admin::Server* best_row(const std::vector<Row>& rows, const admin::SidecarServers& sidecar,
                                       const std::string& backend) {
    const admin::Server* best = nullptr;
    for (const Row& row : rows) {
      if (row.sidecar != &sidecar || row.server->pool != backend) continue;
      if (best == nullptr || serves_everywhere(*row.server)) best = row.server;
    }
    return best;
  }

  bool is_left_over(const std::string& name, const std::vector<Row>& rows) {
    bool is_left = false;
    for (const Row& row : rows) {
      const bool is_idle = row.server->requests_now.value_or(0) == 0;
      if (goal_.kind == WaitGoal::Kind::kIdle ? is_idle : is_out_and_idle(*row.server)) continue;
      is_left = true;
      const bool is_guess = !goal_.tags.empty() && !row.server->tags;
      miss(name + " at " + row.sidecar->name,
           condition_text(*row.server) + (is_guess ? " (its tags are not known)" : ""));
    }
    return is_left;
  }

  void check_members() {
    for (const admin::Member& member : snapshot_.members) {
      if (!is_named(member.name) || !has_all_tags(member.tags, goal_.tags)) continue;
      const bool runs = is_living_task(member) || member.status == admin::MemberState::kLeaving;
      if (goal_.kind == WaitGoal::Kind::kEnded && runs) miss(member.name, "it is still running");
      if (goal_.kind != WaitGoal::Kind::kServing || !is_living_task(member) || tasks_.contains(member.name)) continue;
      const admin::TaskState state = member.task_state();
      if (state == admin::TaskState::kStarting) {
        miss(member.name, "its worker is not ready yet");
      } else if (state == admin::TaskState::kUnhealthy) {
        miss(member.name, "its worker is unhealthy");
      } else if (goal_.backend.empty() || !goal_.tags.empty()) {
        miss(member.name, "no sidecar has a server for it" + choice_text({}, goal_.backend));
      }
    }
  }

  const WaitGoal& goal_;
  const ClusterSnapshot& snapshot_;
  std::map<std::string, std::vector<Row>> tasks_;  // This holds the tasks that match the goal, by name.
  WaitVerdict out_;
};

}  // namespace

std::string backend_at(const std::string& sidecar, const std::string& backend) { return backend + " " + sidecar; }

WaitVerdict judge_wait(const WaitGoal& goal, const ClusterSnapshot& snapshot) {
  return WaitJudge(goal, snapshot).judge();
}

bool are_tags_known(const std::vector<std::string>& tags, const ClusterSnapshot& snapshot) {
  for (const admin::SidecarServers& sidecar : snapshot.sidecars) {
    for (const admin::Server& server : sidecar.servers) {
      if (server.tags && has_all_tags(*server.tags, tags)) return true;
    }
  }
  return std::any_of(snapshot.members.begin(), snapshot.members.end(), [&tags](const admin::Member& member) {
    return member.role() == MemberRole::kTask && has_all_tags(member.tags, tags);
  });
}

}  // namespace shoal::cli
