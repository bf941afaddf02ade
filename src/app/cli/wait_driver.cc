#include "app/cli/wait_driver.h"

#include <algorithm>
#include <map>
#include <utility>

#include "app/cli/cluster_look.h"
#include "app/cli/output.h"
#include "app/cli/share_client.h"
#include "app/common/process.h"
#include "cli/control_text.h"
#include "cli/steer/maintenance_verdict.h"
#include "cli/tasks/task_choice.h"
#include "cli/wait/exit_watch.h"
#include "config/duration.h"
#include "config/text.h"
#include "config/values.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

// This default for --timeout must allow for a worker to start, or for its requests to drain.
constexpr Duration kWaitByDefault = 2min;
// A query's timeout is the time left until --timeout, clamped between kLookLeast and kLookMost. The lower bound lets
// even the last query name an unresponsive sidecar, which the queried member reports after 2 s.
constexpr Duration kLookLeast = 3s;
// This upper bound on a query's timeout exceeds the 4 s that a member may take to collect all sidecars' server lists.
constexpr Duration kLookMost = 6s;
// The poll interval grows between these bounds, so a quick change is noticed early and a slow one causes little load.
constexpr Duration kFirstPause = 50ms;
constexpr Duration kLongestPause = 500ms;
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
  GoalWait(const config::Loaded& loaded, std::string socket, const cli::WaitGoal& goal, Duration timeout,
           const WaitExtras& extras)
      : loaded_(loaded),
        socket_(std::move(socket)),
        goal_(goal),
        timeout_(timeout),
        extras_(extras),
        exits_(goal.names) {}

  /// Polls until the goal is reached or the wait fails, and returns the exit code.
  int run() {
    for (Duration pause = kFirstPause;; pause = std::min(pause * 3 / 2, kLongestPause)) {
      const int code = look_once();
      if (has_given_up_ || code == 0) return code;
      const Duration left = began_ + timeout_ - time_now();
      if (left <= Duration{} || (extras_.should_continue && !extras_.should_continue())) return code;
      const auto jitter = pause * static_cast<std::int64_t>(reactor::entropy_u64() % 25) / 100;
      pause_command(std::min(left, pause + jitter));
    }
  }

  [[nodiscard]] const cli::WaitVerdict& verdict() const { return verdict_; }
  [[nodiscard]] bool has_given_up() const { return has_given_up_; }
  [[nodiscard]] bool has_seen_tags() const { return has_seen_tags_; }
  /// Returns the sidecars that gossip has declared failed. Their HAProxies may still be sending requests.
  [[nodiscard]] const std::vector<std::string>& failed_sidecars() const { return failed_sidecars_; }

 private:
  int look_once() {
    Result<cli::ClusterSnapshot> looked =
        look_at_cluster(socket_, std::clamp(began_ + timeout_ - time_now(), kLookLeast, kLookMost));
    const bool is_first = std::exchange(is_first_, false);
    if (!looked.ok()) {
      const int code = looked.error().code;
      has_given_up_ = is_first && code != cli::kExitTemporary && goal_.names.empty();
      verdict_ = {false, 0, "cannot query the cluster", {looked.error().message}, {}};
      const ControlChoice choice = choose_control_socket(loaded_, true);
      const bool is_nobody_left = code == kExitUnavailable && (choice.failure || choice.socket == socket_);
      if (goal_.ends_with_asked_task && is_nobody_left) {
        verdict_ = {true, 0, "the task has exited", {}, {}};
        return 0;
      }
      if (!choice.failure) socket_ = choice.socket;
      return code;
    }
    cli::ClusterSnapshot& look = looked.value();
    check_sidecars(look);
    has_seen_tags_ = has_seen_tags_ || cli::are_tags_known(goal_.tags, look);
    if (!goal_.backend.empty() && is_unknown(goal_.backend) && !has_seen_backend_) return await_backend(look);
    if (goal_.kind == cli::WaitGoal::Kind::kEnded) return await_exits(look);
    look.absent_backends = absent_backends_;
    verdict_ = cli::judge_wait(goal_, look);
    if (!verdict_.holds && !verdict_.backends.empty()) {
      const Instant until = time_now() + kLookLeast;
      for (const std::string& backend : verdict_.backends) {
        if (time_now() < until) static_cast<void>(is_unknown(backend));
      }
      look.absent_backends = absent_backends_;
      verdict_ = cli::judge_wait(goal_, look);
    }
    return verdict_.holds ? 0 : cli::kExitFailed;
  }

  /// Handles a backend that no sidecar has. With --serving we keep waiting, because a proxy creates a backend when its
  /// first task is ready. We give up if the proxy keeps rejecting that task.
  int await_backend(const cli::ClusterSnapshot& look) {
    asked_at_.erase(goal_.backend);
    const std::vector<admin::Server> servers = all_servers(look);
    const bool is_task_refused = std::any_of(servers.begin(), servers.end(), [this](const admin::Server& server) {
      return server.pool == goal_.backend && server.state == admin::ServerState::kRefused;
    });
    const Instant now = time_now();
    if (!is_task_refused) unrefused_at_ = now;
    has_given_up_ = goal_.kind != cli::WaitGoal::Kind::kServing || now - unrefused_at_ >= kRefusalLasts;
    verdict_ = {};
    verdict_.summary = "no sidecar has the backend " + config::in_quotes(goal_.backend) +
                       ShareClient(socket_, goal_.backend).suggest_backend();
    if (has_given_up_) return cli::kExitFailed;
    verdict_.missing = cli::judge_wait(goal_, look).missing;
    if (now - began_ >= kRefusalLasts && !std::exchange(has_noted_backend_, true)) {
      print_problem("note: ", "still waiting, because " + verdict_.summary);
    }
    return cli::kExitFailed;
  }

  int await_exits(const cli::ClusterSnapshot& look) {
    for (const LocalTask& task : extras_.local_tasks) {
      if (task.pid != 0 && task.has_server) exits_.on_process(task.name, process_at(task.socket) == task.pid);
    }
    verdict_ = exits_.judge(time_now(), look);
    return verdict_.holds ? 0 : cli::kExitFailed;
  }

  /// Marks stale server lists as unreliable, and adds an error entry for each sidecar that recently vanished from the
  /// member list.
  void check_sidecars(cli::ClusterSnapshot& look) {
    const Instant now = time_now();
    failed_sidecars_.clear();
    for (admin::SidecarServers& sidecar : look.sidecars) {
      seen_at_[sidecar.name] = now;
      // A cached list may predate the change that we are waiting for.
      const bool is_stale = std::chrono::milliseconds(sidecar.age_ms) > now - began_;
      if (is_stale && sidecar.doubt.empty()) sidecar.doubt = "its list is older than this command";
    }
    for (const admin::Member& member : look.members) {
      if (member.status == admin::MemberState::kAlive || member.role() != MemberRole::kSidecar) continue;
      if (member.status == admin::MemberState::kFailed) failed_sidecars_.push_back(member.name);
      seen_at_.erase(member.name);
    }
    for (const auto& [name, at] : seen_at_) {
      if (at == now || now - at > kSidecarMissedFor) continue;
      look.sidecars.push_back({name, "it is no longer in the member list", {}, 0, {}});
    }
  }

  /// Queries which sidecars have `backend`, and updates `absent_backends_`. Returns true if every sidecar lacks it.
  /// Returns false without a query if the backend was queried within kBackendsCachedFor.
  bool is_unknown(const std::string& backend) {
    const auto asked = asked_at_.find(backend);
    if (asked != asked_at_.end() && time_now() - asked->second < kBackendsCachedFor) return false;
    const Result<admin::ShareAnswer> answer = ShareClient(socket_, backend).look();
    asked_at_[backend] = time_now();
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

  const config::Loaded& loaded_;
  std::string socket_;
  const cli::WaitGoal& goal_;
  const Duration timeout_;
  const WaitExtras& extras_;
  cli::ExitWatch exits_;
  const Instant began_ = time_now();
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
  std::vector<std::string> failed_sidecars_;
  cli::WaitVerdict verdict_;
};

}  // namespace

void wait_for_goal(Duration timeout, const config::Loaded& loaded, const std::string& socket, const cli::WaitGoal& goal,
                   JsonWriter& json, cli::Outcome& out, const WaitExtras& extras) {
  if (timeout == Duration{}) timeout = kWaitByDefault;
  GoalWait wait(loaded, socket, goal, timeout, extras);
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
  for (const std::string& name : wait.failed_sidecars()) {
    out.errors.push_back("warning: the sidecar " + plain_text(name) + " has failed, so its HAProxy was not checked");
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
  out.errors.push_back(after + verdict.summary);
  const std::size_t shown = std::min(verdict.missing.size(), kMissingShownMost);
  for (std::size_t i = 0; i < shown; ++i) out.errors.push_back("  " + verdict.missing[i]);
  if (shown < verdict.missing.size()) {
    out.errors.push_back("  and " + std::to_string(verdict.missing.size() - shown) + " more; -o json has all");
  }
}

}  // namespace shoal::app
