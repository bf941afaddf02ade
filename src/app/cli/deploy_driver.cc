#include "app/cli/deploy_driver.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <optional>
#include <utility>

#include "app/cli/client/local_tasks.h"
#include "app/cli/etcd_tasks.h"
#include "app/cli/own_token.h"
#include "app/cli/rollout_check.h"
#include "app/cli/rollout_driver.h"
#include "app/cli/share_driver.h"
#include "app/cli/steer_driver.h"
#include "app/cli/wait_driver.h"
#include "app/common/trust_settings.h"
#include "base/backoff.h"
#include "base/safe_text.h"
#include "cli/client/member_views.h"
#include "cli/deploy/deployment.h"
#include "cli/deploy/route_watch.h"
#include "cli/renew/renew_text.h"
#include "cli/share/share_report.h"
#include "cli/steer/maintenance_verdict.h"
#include "cli/tasks/task_choice.h"
#include "reactor/process/detached_process.h"
#include "reactor/process/subprocess.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

/// The poll interval doubles between these bounds, so short steps finish quickly and long steps cause little load.
constexpr Duration kDeployPauseFirst = 50ms;
constexpr Duration kDeployPauseMost = 400ms;
// Failed queries are retried for this long, because the member that we query may be restarting. Our systemd units
// restart shoal after 1 s, and it then needs time to rejoin.
constexpr Duration kDeployMemberWait = 10s;
// In the probation the wait is longer, because nothing else would switch back from a bad version.
constexpr Duration kProbationMemberWait = 2min;
// The command says what it is waiting for once its queries have failed for this long.
constexpr Duration kDeploySilenceMost = 1s;
/// The user's command gets this long to exit after SIGTERM. It is then left running, so that a command which ignores
/// the signal cannot block `shoal deploy`.
constexpr Duration kCommandEndWait = 5s;

/// REQUIRES: the task is no member. A sidecar then knows it from gossip only if it refuses the task's token.
bool has_refused_token(const std::string& task, const std::vector<admin::Server>& servers) {
  return std::any_of(servers.begin(), servers.end(), [&task](const admin::Server& server) {
    return server.node == task && server.state == admin::ServerState::kRefused &&
           server.told_by == admin::ServerSource::kGossip;
  });
}

class DeployDriver {
 public:
  DeployDriver(const cli::DeployOptions& options, Client& client)
      : options_(options), client_(client), deployment_(options, reactor::wall_clock_ms()) {}

  cli::Outcome run() {
    for (DoublingWait wait(kDeployPauseFirst, kDeployPauseMost);;) {
      client_.host.pause(wait.take());
      // Check whether the user's command has exited before querying the cluster, so that the snapshot includes the
      // final state of the tasks that the command started.
      if (const auto status = command_.take_exit()) deployment_.on_command_ended(*status);
      Result<cli::DeploySnapshot> seen = fetch_patiently();
      is_outdated_ = !seen.ok();
      if (seen.ok()) deployment_.on_snapshot(seen.value());
      if (const auto error = client_.interruption()) return interrupted(*error);
      if (!seen.ok()) return has_snapshot_ ? interrupted(seen.error()) : cli::failed(seen.error());
      if (!std::exchange(has_snapshot_, true) && cli::is_unknown_backend(seen->shares, options_.backend)) {
        tell({"note", "no sidecar has the backend " + options_.backend + " yet" +
                          ShareClient(client_, options_.backend).suggest_backend()});
      }
      for (const std::string& note : routes_.on_snapshot(client_.host.now(), seen.value())) pass_on({"note", note});
      deployment_.keep_old(routes_.why_keep_old());
      deployment_.set_token_time(token_time(client_));
      const cli::DeployStep step = deployment_.next(client_.host.now());
      for (const cli::DeployNews& news : deployment_.take_news()) pass_on(news);
      if (step.kind == Kind::kEnd) return finish(deployment_.end());
      if (step.kind == Kind::kWait && step.mark == cli::DeployMark::kNone) continue;
      if (const cli::Outcome done = carry_out(step); done.exit_code != 0)
        deployment_.on_step_failed(cli::error_of(done));
      wait.reset();
    }
  }

 private:
  using Kind = cli::DeployStep::Kind;

  /// Copies new output of the user's command to stderr.
  void forward_output() {
    const std::string output = command_.take_output();
    is_port_taken_ = is_port_taken_ || cli::speaks_of_taken_port(output);
    static_cast<void>(std::fwrite(output.data(), 1, output.size(), stderr));
  }

  Result<cli::DeploySnapshot> fetch_patiently() {
    const Duration usual = deployment_.unjudged_warning().empty() ? kDeployMemberWait : kProbationMemberWait;
    // No query can succeed once the command's token has expired.
    const Duration patience = std::min(usual, token_time(client_).left.value_or(usual));
    const Pace pace{kForever, kDeployPauseFirst, 1s, has_snapshot_ ? patience : Duration{}};
    const Instant tells_at = client_.host.now() + kDeploySilenceMost;
    bool has_told = false;
    const Result<bool> fetched = client_.poll(pace, [&]() -> Result<bool> {
      Result<cli::DeploySnapshot> seen = fetch();
      forward_output();
      if (seen.ok()) {
        last_ = std::move(seen.value());
      } else if (has_stopped_member_) {
        last_.cluster.members.clear();
      } else {
        if (has_snapshot_ && client_.host.now() >= tells_at && !std::exchange(has_told, true)) {
          pass_on({"wait", "waiting for the shoal that this command talks to (" + seen.error().message + ")"});
        }
        return seen.error();
      }
      return true;
    });
    if (!fetched.ok()) return fetched.error();
    return last_;
  }

  Result<cli::DeploySnapshot> fetch() {
    Result<cli::ClusterSnapshot> cluster = client_.fresh_cluster();
    if (!cluster.ok()) return cluster.error();
    Result<admin::ShareAnswer> shares = ShareClient(client_, options_.backend).fetch_until_answered();
    if (!shares.ok()) return shares.error();
    members_ = cluster->members;
    cli::DeploySnapshot seen{std::move(cluster.value()), std::move(shares.value()), {}};
    if (cli::is_without_gossip(members_)) add_local_members(seen.cluster);
    if (deployment_.needs_other_rules()) add_other_rules(seen);
    return seen;
  }

  /// Adds this host's tasks of the new version by querying their control sockets. etcd lists a task only once it is
  /// ready, so tasks that are starting or failing would otherwise be missed.
  void add_local_members(cli::ClusterSnapshot& cluster) {
    const std::set<std::string> known = std::exchange(local_new_tasks_, {});
    for (const LocalTask& task : local_tasks(client_, {})) {
      Client direct = client_.at(task.socket);
      const std::vector<admin::Member> own = direct.members();
      if (!cli::is_without_gossip(own) || !cli::has_all_tags(own[0].tags, {share::tag_text(options_.tag)})) continue;
      // A task is tested only once, because it would fail the test between writing its key and being listed.
      if (!known.contains(task.socket) && !is_in_etcd_cluster(direct, client_, cluster)) continue;
      cluster.members.push_back(own[0]);
      local_new_tasks_.insert(task.socket);
    }
  }

  void add_other_rules(cli::DeploySnapshot& seen) const {
    const Result<admin::ShareAnswer> all = ShareClient(client_, {}).fetch();
    if (!all.ok()) return;
    for (const admin::SidecarShares& sidecar : all.value().sidecars) {
      for (const admin::BackendShares& each : sidecar.backends) {
        share::Rule rule;
        if (!share::parse_rule(each.rule, rule).empty() || rule.find(options_.tag) == nullptr) continue;
        seen.backends_with_version.insert(each.backend);
      }
    }
  }

  /// Leaves the step's mark in the rule's memory. A mark refers to one revision of the rule, so it follows a change of
  /// the rule, and precedes any other step.
  cli::Outcome carry_out(const cli::DeployStep& step) {
    const bool changes_rule = step.kind == Kind::kSetShares || step.kind == Kind::kClearShare;
    if (!changes_rule) leave_mark(step.mark);
    cli::Outcome out = act(step);
    if (changes_rule) leave_mark(step.mark);
    return out;
  }

  void leave_mark(cli::DeployMark mark) {
    if (mark == cli::DeployMark::kNone) return;
    const ShareClient shares(client_, options_.backend);
    Result<admin::ShareAnswer> answer = shares.fetch();
    if (answer.ok() && answer->rule.empty()) return;
    const Result<void> left = answer.ok()
                                  ? shares.remember(cli::marked_memory(answer.value(), options_, mark), answer->version)
                                  : Result<void>(answer.error());
    if (!left.ok()) tell({"note", "the sidecars could not record this deployment: " + left.error().message});
  }

  cli::Outcome act(const cli::DeployStep& step) {
    if (step.kind == Kind::kWait) return {};
    if (step.kind == Kind::kStartCommand) return start_command();
    if (step.kind == Kind::kRollOut) return roll_out();
    if (step.kind == Kind::kStopTasks) return stop_tasks(step.tasks);
    cli::ShareOptions share;
    share.backend = options_.backend;
    share.rule = step.shares;
    share.is_of_deployment = true;
    share.may_precede_backend = step.is_first;
    share.clear = step.kind == Kind::kClearShare;
    // We ask for JSON and discard it, because the text form would mix its notes into the step's errors.
    return run_share(share, true, client_);
  }

  cli::Outcome start_command() {
    reactor::SpawnOptions spawn;
    spawn.argv = options_.command;
    for (const std::string_view inherited : reactor::environment()) spawn.env.emplace_back(inherited);
    withhold_operators_rights(client_.loaded, spawn.env);
    const std::vector<std::string> variables = {"DEPLOY_BACKEND=" + options_.backend,
                                                "DEPLOY_TAG=" + share::tag_text(options_.tag),
                                                "DEPLOY_VERSION=" + std::string(options_.tag.value.view()),
                                                "DEPLOY_COUNT=" + std::to_string(deployment_.count())};
    reactor::set_variables(spawn.env, variables);
    const std::string directory(reactor::environment_variable("TMPDIR").value_or(""));
    const Result<void> started =
        command_.start(std::move(spawn), (directory.empty() ? "/tmp" : directory) + "/shoal-deploy-");
    return started.ok() ? cli::Outcome() : cli::failed(cli::kExitFailed, started.error().message);
  }

  cli::Outcome roll_out() {
    cli::RolloutOptions rollout = static_cast<const cli::RolloutOptions&>(options_);
    rollout.deployment_began_at = began_at_;
    cli::Outcome out = run_rollout(rollout, client_, [this](const std::string& line) { return write(line); });
    // If a signal has ended the rollout, its outcome says which share stays, and the deployment passes that on.
    if (out.exit_code != 0) client_.host.forget_signal();
    return out;
  }

  /// Tells all tasks to stop, and then waits for them together.
  cli::Outcome stop_tasks(const std::vector<std::string>& names) {
    const std::vector<admin::Server> servers = last_.cluster.servers();
    const std::vector<LocalTask> local = local_tasks(client_, servers);
    cli::WaitGoal goal;
    goal.kind = cli::WaitGoal::Kind::kEnded;
    std::vector<std::string> members;
    std::vector<std::string> unreachable;
    cli::Outcome out;
    for (const std::string& name : names) {
      const auto is_member = [&name](const admin::Member& member) { return member.name == name; };
      const auto here = std::find_if(local.begin(), local.end(), [&](const LocalTask& task) {
        return task.name == name && (task.has_server || local_new_tasks_.contains(task.socket));
      });
      if (std::any_of(members_.begin(), members_.end(), is_member)) {
        members.push_back(name);
      } else if (here != local.end()) {
        Client direct = client_.at(here->socket);
        stop_tasks_through(direct, {name}, goal, out);
      } else if (has_refused_token(name, servers)) {
        tell({"note", "the task " + name + " takes no commands, because its token is refused; stop it yourself"});
      } else {
        unreachable.push_back(name);
      }
    }
    stop_tasks_through(client_, std::move(members), goal, out);
    has_stopped_member_ = goal.ends_with_asked_task;
    if (!unreachable.empty()) {
      tell({"note", "tasks that only etcd knows cannot be stopped from here; stop them yourself if they still run: " +
                        cli::first_few_text(unreachable)});
    }
    if (goal.names.empty()) return out;
    std::string unused;
    JsonWriter json(unused);
    json.begin_object();
    wait_for_goal(client_, options_.longest_wait(), goal, json, out, {local, [this] { forward_output(); }});
    json.end_object();
    return out;
  }

  cli::Outcome interrupted(const Error& why) {
    return finish(
        {why.code, "interrupted", why.message + "; the tasks and the rule stay, and the same command resumes"});
  }

  void end_command() {
    if (command_.take_exit() || command_.pid() == 0) return;
    static_cast<void>(reactor::signal_group(command_.pid(), SIGTERM));
    const Pace pace{kCommandEndWait, kDeployPauseFirst, kDeployPauseFirst};
    static_cast<void>(client_.poll(pace, [this] { return command_.take_exit().has_value(); }));
  }

  cli::Outcome finish(const cli::DeployEnd& end) {
    if (end.ends_command) end_command();
    forward_output();
    if (!command_.take_exit() && command_.pid() != 0) {
      tell({"note", "the command keeps running as process " + std::to_string(command_.pid())});
    }
    if (const std::string path = command_.release_output(); !path.empty()) {
      tell({"note", "further output of what the command has started goes to " + path});
    }
    if (is_port_taken_ && end.result == "failed") {
      tell({"note",
            "the new version found its port in use; an application with a fixed port cannot run twice, so let it "
            "listen on $PORT, or use `shoal renew --backend " +
                options_.backend + "`"});
    }
    if (std::string warning = deployment_.unjudged_warning(); !warning.empty() && end.exit_code != 0) {
      tell({"note", std::move(warning)});
    }
    if (cli::is_in_maintenance(last_.shares, options_.backend)) tell({"note", cli::maintenance_note(options_.backend)});
    const std::string message =
        end.message + "; " +
        (is_outdated_ ? "it is not known which version serves now"
                      : cli::serving_text(deployment_.serving(), last_.shares, options_.backend));
    if (client_.format.json || end.exit_code == 0) tell({"end", message}, end.result);
    return end.exit_code == 0 ? cli::Outcome() : cli::failed(end.exit_code, plain_text(message));
  }

  /// Prints a progress event. In text mode, a failure is deferred until another event follows. If no event follows,
  /// only the final error message reports the failure, so that it does not appear twice in a row.
  void pass_on(const cli::DeployNews& news) {
    if (!untold_failure_.empty()) tell({"failure", std::exchange(untold_failure_, {})});
    if (client_.format.json || news.event != "failure") return tell(news);
    untold_failure_ = news.message;
  }

  void tell(const cli::DeployNews& news, std::string_view result = {}) {
    const std::int64_t elapsed_ms = to_ms(client_.host.now() - began_at_);
    std::string line;
    if (client_.format.json) {
      JsonWriter json(line);
      json.begin_object();
      json.text("event", news.event);
      json.number("elapsed_ms", elapsed_ms);
      json.text("message", news.message);
      if (!result.empty()) {
        json.text("result", result);
        cli::write_serving(json, deployment_.serving());
      }
      json.end_object();
    } else {
      const auto seconds = static_cast<long>(elapsed_ms / 1000);
      char head[64];
      std::snprintf(head, sizeof head, "%2ld:%02ld  %s", seconds / 60, seconds % 60,
                    news.event == "note" ? "note: " : "");
      line = head + plain_text(news.message);
    }
    write(line + "\n");
  }

  /// Always returns 0 (success), because a closed stdout must not abort a deployment halfway.
  int write(const std::string& line) {
    is_stdout_closed_ = is_stdout_closed_ || client_.host.print(line) != 0;
    return 0;
  }

  const cli::DeployOptions& options_;
  Client& client_;
  const Instant began_at_ = client_.host.now();
  cli::Deployment deployment_;
  cli::RouteWatch routes_{options_};
  reactor::DetachedProcess command_;
  cli::DeploySnapshot last_;
  std::vector<admin::Member> members_;     // This is the member list of the shoal that we query.
  std::set<std::string> local_new_tasks_;  // These are the control sockets of the new version's tasks on this host.
  std::string untold_failure_;
  bool is_port_taken_ = false;  // True if the output of the user's command reported that a port is in use.
  bool has_snapshot_ = false;
  bool is_outdated_ = false;  // This is true if the latest attempt to fetch a snapshot has failed.
  // `has_stopped_member_` is true if the member that we query is an old task that this deployment has stopped. Queries
  // are then expected to fail, and fall back on `last_`.
  bool has_stopped_member_ = false;
  bool is_stdout_closed_ = false;
};

}  // namespace

cli::Outcome run_deploy(const cli::DeployOptions& options, Client& client) {
  if (const auto check = check_argv(options.check); !check.ok()) {
    return cli::failed(cli::kExitFailed, check.error().message + "; nothing was changed");
  }
  if (auto failure = client.connect()) return *std::move(failure);
  client.host.defer_signals();
  cli::DeployOptions complete = options;
  if (!complete.probation) complete.probation = client.loaded.config.worker.probation;
  return DeployDriver(complete, client).run();
}

}  // namespace shoal::app
