#include "app/cli/wait_driver.h"

#include <algorithm>
#include <map>
#include <utility>

#include "admin/haproxies.h"
#include "app/cli/client/share_client.h"
#include "app/common/process.h"
#include "cli/control_text.h"
#include "cli/steer/maintenance_verdict.h"
#include "cli/tasks/task_choice.h"
#include "cli/wait/exit_watch.h"
#include "config/duration.h"
#include "config/text.h"
#include "config/values.h"

namespace shoal::app {
namespace {

// This default for --timeout must allow for a worker to start, or for its requests to drain.
constexpr Duration kWaitByDefault = 2min;
// A query's timeout is the time left until --timeout, but at least this. Then even the last query can name an
// unresponsive sidecar, which the queried member reports after 2 s.
constexpr Duration kQueryTimeoutLeast = 3s;
/// We cache for this long which sidecars have a backend, because finding out costs a query to every sidecar. A longer
/// time would delay noticing that a sidecar has gained or lost the backend.
constexpr Duration kBackendsCachedFor = 5s;
/// If a sidecar vanishes from the member list, we keep expecting it for this long, because the queried member may have
/// just restarted and not know all sidecars yet. A sidecar that is really gone delays the command by the same time.
constexpr Duration kSidecarMissedFor = 5s;
/// The wait fails early if the backend does not exist and a proxy has been rejecting its task for this long. A brief
/// rejection is normal, because the proxy creates the backend only once it has received the task's routes. A longer
/// time would delay the error for a misspelled backend.
constexpr Duration kRefusalLasts = 3s;
constexpr std::size_t kMissingShownMost = 50;

class GoalWait {
 public:
  GoalWait(Client& client, const cli::WaitGoal& goal, Duration timeout, const WaitExtras& extras)
      : client_(client), goal_(goal), timeout_(timeout), extras_(extras), exits_(goal.names) {}

  /// Polls until the goal is reached or the wait fails, and returns the exit code.
  int run() {
    int code = 0;
    static_cast<void>(client_.poll({timeout_, 50ms, 500ms}, [&] {
      if (extras_.before_poll) extras_.before_poll();
      code = poll_once();
      return has_given_up_ || code == 0;
    }));
    return code;
  }

  [[nodiscard]] const cli::WaitVerdict& verdict() const { return verdict_; }
  [[nodiscard]] bool has_given_up() const { return has_given_up_; }
  [[nodiscard]] bool has_seen_tags() const { return has_seen_tags_; }
  /// Returns the absent sidecars that the verdict does not name. Their HAProxies may still be sending requests.
  [[nodiscard]] const std::vector<std::string>& unchecked_sidecars() const { return unchecked_sidecars_; }

 private:
  int poll_once() {
    Result<cli::ClusterSnapshot> fetched = client_.cluster(
        std::clamp(began_ + timeout_ - client_.host.now(), kQueryTimeoutLeast, request::kSurvey.timeout));
    const bool is_first = std::exchange(is_first_, false);
    if (!fetched.ok()) {
      const int code = fetched.error().code;
      has_given_up_ = is_first && code != cli::kExitTemporary && goal_.names.empty();
      verdict_ = {false, 0, "cannot query the cluster", {fetched.error().message}, {}};
      const bool is_nobody_left = !client_.reconnect() && code == kExitUnavailable;
      if (goal_.ends_with_asked_task && is_nobody_left) {
        verdict_ = {true, 0, "the task has exited", {}, {}};
        return 0;
      }
      if (is_nobody_left && have_all_exited_here()) {
        verdict_ = {true, 0, "the tasks have exited", {}, {}};
        return 0;
      }
      return code;
    }
    cli::ClusterSnapshot& cluster = fetched.value();
    check_sidecars(cluster);
    has_seen_tags_ = has_seen_tags_ || cli::are_tags_known(goal_.tags, cluster);
    if (!goal_.backend.empty() && is_unknown(goal_.backend) && !has_seen_backend_) return await_backend(cluster);
    if (goal_.kind == cli::WaitGoal::Kind::kEnded) return await_exits(cluster);
    cluster.absent_backends = absent_backends_;
    verdict_ = cli::judge_wait(goal_, cluster);
    if (!verdict_.holds && !verdict_.backends.empty()) {
      const Instant until = client_.host.now() + kQueryTimeoutLeast;
      for (const std::string& backend : verdict_.backends) {
        if (client_.host.now() < until) static_cast<void>(is_unknown(backend));
      }
      cluster.absent_backends = absent_backends_;
      verdict_ = cli::judge_wait(goal_, cluster);
    }
    require_absent_sidecars(cluster);
    return verdict_.holds ? 0 : cli::kExitFailed;
  }

  /// The goal is about every HAProxy, so it is not reached while one may be serving without its sidecar.
  void require_absent_sidecars(const cli::ClusterSnapshot& cluster) {
    if (verdict_.holds && !cluster.absent_sidecars.empty()) {
      verdict_.holds = false;
      verdict_.summary = "a HAProxy cannot be checked, because its sidecar is absent";
    }
    for (const std::string& name : cluster.absent_sidecars) {
      verdict_.missing.push_back("sidecar " + plain_text(name) + ": " + admin::absence_text(name));
    }
    unchecked_sidecars_.clear();
  }

  /// Handles a backend that no sidecar has. With --serving we keep waiting, because a proxy creates a backend when its
  /// first task is ready. We give up if the proxy keeps rejecting that task.
  int await_backend(const cli::ClusterSnapshot& cluster) {
    asked_at_.erase(goal_.backend);
    const std::vector<admin::Server> servers = cluster.servers();
    const bool is_task_refused = std::any_of(servers.begin(), servers.end(), [this](const admin::Server& server) {
      return server.pool == goal_.backend && server.state == admin::ServerState::kRefused;
    });
    const Instant now = client_.host.now();
    if (!is_task_refused) unrefused_at_ = now;
    has_given_up_ = goal_.kind != cli::WaitGoal::Kind::kServing || now - unrefused_at_ >= kRefusalLasts;
    verdict_ = {};
    verdict_.summary = "no sidecar has the backend " + config::in_quotes(goal_.backend) +
                       ShareClient(client_, goal_.backend).suggest_backend();
    if (has_given_up_) return cli::kExitFailed;
    verdict_.missing = cli::judge_wait(goal_, cluster).missing;
    if (now - began_ >= kRefusalLasts && !std::exchange(has_noted_backend_, true)) {
      client_.host.print_problem("note: still waiting, because " + verdict_.summary);
    }
    return cli::kExitFailed;
  }

  /// Returns true if the goal is the end of tasks that all ran on this host, and none of their processes is left.
  [[nodiscard]] bool have_all_exited_here() const {
    std::size_t exited = 0;
    for (const LocalTask& task : extras_.local_tasks) {
      if (task.pid == 0 || !task.has_server || client_.host.process_at(task.socket) == task.pid) continue;
      if (std::binary_search(goal_.names.begin(), goal_.names.end(), task.name)) ++exited;
    }
    return goal_.kind == cli::WaitGoal::Kind::kEnded && exited > 0 && exited == goal_.names.size();
  }

  int await_exits(const cli::ClusterSnapshot& cluster) {
    for (const LocalTask& task : extras_.local_tasks) {
      if (task.pid != 0 && task.has_server)
        exits_.on_process(task.name, client_.host.process_at(task.socket) == task.pid);
    }
    verdict_ = exits_.judge(client_.host.now(), cluster);
    return verdict_.holds ? 0 : cli::kExitFailed;
  }

  /// Marks stale server lists as unreliable, and adds an error entry for each sidecar that recently vanished from the
  /// member list.
  void check_sidecars(cli::ClusterSnapshot& cluster) {
    const Instant now = client_.host.now();
    unchecked_sidecars_ = cluster.absent_sidecars;
    for (const std::string& name : cluster.absent_sidecars) seen_at_.erase(name);
    for (admin::SidecarServers& sidecar : cluster.sidecars) {
      seen_at_[sidecar.name] = now;
      // A cached list may predate the change that we are waiting for.
      const bool is_stale = std::chrono::milliseconds(sidecar.age_ms) > now - began_;
      if (is_stale && sidecar.doubt.empty()) sidecar.doubt = "its list is older than this command";
    }
    for (const admin::Member& member : cluster.members) {
      if (member.status == admin::MemberState::kAlive || member.role() != MemberRole::kSidecar) continue;
      seen_at_.erase(member.name);
    }
    for (const auto& [name, at] : seen_at_) {
      if (at == now || now - at > kSidecarMissedFor) continue;
      cluster.sidecars.push_back({name, "it is no longer in the member list", {}, 0, {}});
    }
  }

  /// Queries which sidecars have `backend`, and updates `absent_backends_`. Returns true if every sidecar lacks it.
  /// Returns false without a query if the backend was queried within kBackendsCachedFor.
  bool is_unknown(const std::string& backend) {
    const auto asked = asked_at_.find(backend);
    if (asked != asked_at_.end() && client_.host.now() - asked->second < kBackendsCachedFor) return false;
    const Result<admin::ShareAnswer> answer = ShareClient(client_, backend).fetch();
    asked_at_[backend] = client_.host.now();
    if (!answer.ok()) return false;
    std::size_t without = 0;
    for (const admin::SidecarShares& sidecar : answer.value().sidecars) {
      const bool has_said = sidecar.error.empty() && !sidecar.backends.empty();
      if (has_said && !sidecar.backends[0].exists) {
        absent_backends_.insert(cli::backend_at(sidecar.name, backend));
        ++without;
      } else {
        absent_backends_.erase(cli::backend_at(sidecar.name, backend));
        has_seen_backend_ = has_seen_backend_ || (has_said && backend == goal_.backend);
      }
    }
    return without > 0 && without == answer.value().sidecars.size();
  }

  Client& client_;
  const cli::WaitGoal& goal_;
  const Duration timeout_;
  const WaitExtras& extras_;
  cli::ExitWatch exits_;
  const Instant began_ = client_.host.now();
  // While we wait for the backend to appear, this is the last time at which none of its tasks was being rejected.
  Instant unrefused_at_ = began_;
  bool has_noted_backend_ = false;
  bool is_first_ = true;
  bool has_given_up_ = false;
  bool has_seen_backend_ = false;
  bool has_seen_tags_ = false;
  std::map<std::string, Instant> seen_at_;   // This records when each sidecar was last seen.
  std::map<std::string, Instant> asked_at_;  // This records when each backend was last queried.
  std::set<std::string> absent_backends_;
  std::vector<std::string> unchecked_sidecars_;
  cli::WaitVerdict verdict_;
};

}  // namespace

void wait_for_goal(Client& client, Duration timeout, const cli::WaitGoal& goal, JsonWriter& json, cli::Outcome& out,
                   const WaitExtras& extras) {
  if (timeout == Duration{}) timeout = kWaitByDefault;
  GoalWait wait(client, goal, timeout, extras);
  const int code = wait.run();
  if (out.exit_code == 0) out.exit_code = code;
  const cli::WaitVerdict& verdict = wait.verdict();
  json.boolean("reached", verdict.holds);
  json.number("count", verdict.tasks);
  json.text("summary", verdict.summary);
  json.key("missing");
  json.begin_array();
  for (const std::string& line : verdict.missing) json.text(line);
  json.end_array();
  for (const std::string& name : wait.unchecked_sidecars()) {
    out.errors.push_back("warning: the sidecar " + plain_text(name) + " is absent, so its HAProxy was not checked");
  }
  for (const std::string& backend : verdict.in_maintenance) {
    if (goal.kind == cli::WaitGoal::Kind::kServing) out.errors.push_back("note: " + cli::maintenance_note(backend));
  }
  if (verdict.holds) {
    if (goal.kind == cli::WaitGoal::Kind::kGone && !goal.tags.empty() && !wait.has_seen_tags()) {
      out.errors.push_back("note: no task" + cli::choice_text(goal.tags, {}) +
                           " is known: all have gone, or the tag is misspelled; `shoal servers` shows the tags");
    }
    out.out += verdict.summary + "\n";
    return;
  }
  const std::string after = wait.has_given_up() ? "" : "timed out after " + config::duration_text(timeout) + ": ";
  std::vector<std::string> missing = verdict.missing;
  if (missing.size() > kMissingShownMost) {
    missing.resize(kMissingShownMost);
    missing.push_back("and " + std::to_string(verdict.missing.size() - kMissingShownMost) + " more; -o json has all");
  }
  cli::add_error_list(out, after + verdict.summary, missing);
}

}  // namespace shoal::app
