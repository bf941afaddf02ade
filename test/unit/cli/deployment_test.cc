#include "cli/deploy/deployment.h"

#include <doctest/doctest.h>

#include <functional>

#include "cli/wait/exit_watch.h"
#include "share/rule_memory.h"

namespace shoal::cli::deployment_test {
namespace {

using Lines = std::vector<std::string>;
using Kind = DeployStep::Kind;
constexpr std::int64_t kUnixMs = 1'000'000;
constexpr const char* kExit3 = "exited with status 3 @1000001";
constexpr const char* kEarlierExit = "exited with status 9 @999000";

struct Task {
  std::string name;
  std::string version;
  bool is_ready = true;
  bool is_alive = true;
  std::string failure{};
  Lines backends = {"web"};
  bool is_backup = false;
  std::string refusal{};
};

/// Returns the traffic of a server whose requests have all ended.
admin::Traffic traffic_of(std::uint32_t requests, std::uint32_t errors = 0) {
  return {.requests = requests, .errors = errors, .totals = admin::Totals{requests, requests, requests, errors}};
}

/// Simulates a cluster with one sidecar, which applies each traffic-splitting rule immediately. When the deployment
/// runs the user's start command, the tasks in `started` join the cluster.
struct Site {
  Site() {
    options.backend = "web";
    options.command = {"start"};
    REQUIRE(share::parse_tag("v=2", options.tag).empty());
  }

  void set_rule(const char* text) { REQUIRE(share::parse_rule(text, rule).empty()); }

  void show(const Task& task, ClusterSnapshot& cluster) const {
    admin::Member& member = cluster.members.emplace_back();
    member.name = task.name;
    member.status = task.is_alive ? admin::MemberState::kAlive : admin::MemberState::kLeft;
    member.tags = {
        {"role", "task"}, {"v", task.version}, {"shoal_backends", task.backends[0]}, {"shoal_failure", task.failure}};
    if (!task.is_alive || !task.is_ready) return;
    const auto value_of = [&task](std::string_view name) { return name == "v" ? task.version : ""; };
    for (const std::string& backend : task.backends) {
      admin::Server& server = cluster.sidecars[0].servers.emplace_back();
      const bool serves = !task.is_backup && (backend != "web" || rule.wanted(rule.side_of(value_of)) > 0);
      server.node = server.server = task.name;
      server.pool = backend;
      server.tags = member.tags;
      server.backup = task.is_backup ? 1 : 0;
      server.proxies = (serves ? server.proxies_in_rotation : server.proxies_standby) = 1;
      server.state = serves ? admin::ServerState::kServing : admin::ServerState::kStandby;
      server.reason = task.refusal;
      if (!task.refusal.empty()) server.state = admin::ServerState::kRefused;
    }
  }

  [[nodiscard]] DeploySnapshot look() const {
    DeploySnapshot out;
    out.cluster.sidecars.emplace_back().name = "proxy";
    for (const Task& task : tasks) show(task, out.cluster);
    out.shares.rule = to_text(rule);
    out.shares.memory = to_text(memory);
    out.shares.sidecars.emplace_back();
    admin::BackendShares& shares = out.shares.sidecars[0].backends.emplace_back();
    shares.is_counted = true;
    if (is_in_maintenance) shares.is_in_maintenance = true;
    shares.backend = "web";
    shares.exists = !tasks.empty();
    shares.version = out.shares.version = steps.size();
    return out;
  }

  void carry_out(const DeployStep& step, Deployment& deployment) {
    if (step.kind == Kind::kSetShares && elapsed < refuses_rules_until) {
      deployment.on_step_failed({kExitFailed, "no sidecar can apply a rule"});
    } else if (step.kind == Kind::kSetShares) {
      REQUIRE(change_rule(rule, step.shares).empty());
      steps.push_back(to_text(rule));
      if (has_switched() && switch_status != 0) deployment.on_step_failed({switch_status, "no answer"});
    } else if (step.kind == Kind::kClearShare) {
      rule.shares.erase(rule.position_of(step.shares.shares[0]));
      steps.push_back(to_text(rule));
    } else if (step.kind == Kind::kStartCommand) {
      tasks.insert(tasks.end(), started.begin(), started.end());
      if (command_status >= 0) deployment.on_command_ended(command_status);
      steps.emplace_back("start");
    } else if (step.kind == Kind::kRollOut) {
      set_rule(rule_after_rollout);
      if (rollout_status != 0) deployment.on_step_failed({rollout_status, "its verdict"});
      steps.emplace_back("rollout");
    } else if (step.kind == Kind::kStopTasks) {
      for (const std::string& name : step.tasks) task(name).is_alive = false;
      steps.push_back("stop " + first_few_text(step.tasks));
    }
  }

  /// Runs a deployment and returns its result. Returns "interrupted" once `steps` has `steps_most` entries, or after 10
  /// simulated minutes.
  std::string deploy(std::size_t steps_most = 100) {
    Deployment deployment(options, kUnixMs);
    for (elapsed = {}; steps.size() < steps_most && elapsed < 10min; elapsed += 500ms) {
      DeploySnapshot seen = look();
      if (meanwhile) meanwhile(seen);
      deployment.on_snapshot(seen);
      deployment.set_token_time({token_lasts - elapsed});
      const DeployStep step = deployment.next(Instant{} + elapsed);
      for (const DeployNews& news : deployment.take_news()) said += news.message + "\n";
      carry_out(step, deployment);
      memory = share::parse_memory(marked_memory(look().shares, options, step.mark)).value_or(memory);
      if (step.kind != Kind::kEnd) continue;
      end = deployment.end();
      said += end.message;
      return std::string(end.result);
    }
    return "interrupted";
  }

  Task& task(const std::string& name) {
    return *std::find_if(tasks.begin(), tasks.end(), [&name](const Task& each) { return each.name == name; });
  }
  [[nodiscard]] bool has_said(const char* words) const { return said.find(words) != std::string::npos; }
  [[nodiscard]] bool has_switched() const { return to_text(rule) == "v=2 100%"; }

  DeployOptions options;
  std::vector<Task> tasks = {{"old", "1"}};
  std::vector<Task> started = {{"new", "2"}};
  int command_status = 0;  // A negative status means that the start command never exits.
  int rollout_status = 0;
  int switch_status = 0;
  Duration refuses_rules_until{};
  Duration token_lasts = 24h;
  bool is_in_maintenance = false;
  const char* rule_after_rollout = "v=2 100%";
  std::function<void(DeploySnapshot&)> meanwhile;
  share::Rule rule;
  share::RuleMemory memory;
  Lines steps;
  std::string said;
  DeployEnd end;
  Duration elapsed{};
};

}  // namespace

TEST_CASE("a deployment that is interrupted after any step starts its tasks once, and does not switch back") {
  for (std::size_t done = 0; done <= 4; ++done) {
    Site site;
    CHECK(site.deploy(done) == "interrupted");
    CHECK(site.deploy() == "done");
    Lines wanted = {"v=1 100% v=2 0%", "start", "v=2 100%", "stop old"};
    if (done == 1 || done == 2) wanted.insert(wanted.begin() + static_cast<int>(done), "v=1 100% v=2 0%");
    CHECK(site.steps == wanted);
  }
}

TEST_CASE_FIXTURE(Site, "a second run after the switch still wants as many tasks as the old version has") {
  tasks = {{"old", "1"}, {"old-2", "1"}, {"new", "2"}};
  started.clear();
  set_rule("v=2 100%");
  CHECK(deploy() == "failed");
  CHECK(steps == Lines{"start"});
}

TEST_CASE_FIXTURE(Site, "a token that expires leaves no unjudged version with the requests") {
  token_lasts = 1min;
  SUBCASE("it is too short from the start") {
    options.probation = 1min;
    CHECK(deploy() == "refused");
    CHECK(steps.empty());
  }
  SUBCASE("the new task starts too slowly") {
    started[0].is_ready = false;
    meanwhile = [this](DeploySnapshot&) { tasks.back().is_ready = tasks.size() == 1 || elapsed > 40s; };
    CHECK(deploy() == "failed");
    CHECK(std::count(steps.begin(), steps.end(), "v=2 100%") == 0);
    CHECK(task("new").is_alive);
  }
  SUBCASE("it runs out in the probation") {
    meanwhile = [this](DeploySnapshot&) { token_lasts = has_switched() ? elapsed + 9s : token_lasts; };
    CHECK(deploy() == "failed");
    CHECK(has_said("switching back"));
    CHECK(task("new").is_alive);
  }
  CHECK(has_said("the operator's token expires"));
  CHECK((!has_switched() && task("old").is_alive));
}

TEST_CASE_FIXTURE(Site, "a deployment names the new tasks that no request has tested") {
  started = {{"near", "2"}, {"remote", "2"}};
  std::uint32_t requests = 0;
  meanwhile = [&](DeploySnapshot& seen) {
    for (admin::Server& server : seen.cluster.sidecars[0].servers) {
      if (server.node == "near" && has_switched()) server.traffic = traffic_of(requests += 5);
    }
  };
  CHECK(deploy() == "done");
  CHECK(has_said("no request has tested remote in the probation"));
}

TEST_CASE_FIXTURE(Site, "a first version needs neither standby nor steps") {
  tasks.clear();
  options.has_steps = true;
  CHECK(deploy() == "done");
  CHECK(steps == Lines{"v=2 100%", "start"});
}

TEST_CASE_FIXTURE(Site, "a deployment stops untagged tasks, and none that it has not replaced") {
  options.count = 1;
  tasks = {{"plain", ""},
           {.name = "backup", .version = "1", .is_backup = true},
           {.name = "other", .version = "1", .backends = {"api"}},
           {.name = "needed", .version = "1", .backends = {"web", "api"}},
           {.name = "replaced", .version = "1", .backends = {"web", "grpc"}}};
  started[0].backends.emplace_back("grpc");
  started.push_back({"next", "3"});
  CHECK(deploy() == "done");
  CHECK(steps == Lines{"v=2 0%", "start", "v=2 100%", "stop plain, replaced"});
}

TEST_CASE_FIXTURE(Site, "too few new tasks stand by after the timeout, and --count accepts them") {
  tasks.push_back({"old-2", "1"});
  command_status = -1;
  CHECK(deploy() == "failed");
  CHECK(has_said("2 wanted"));
  CHECK_FALSE(end.ends_command);
  steps.clear();
  options.count = 1;
  CHECK(deploy() == "done");
  CHECK(steps == Lines{"v=1 100% v=2 0%", "v=2 100%", "stop old, old-2"});
}

TEST_CASE_FIXTURE(Site, "a start that goes wrong fails within seconds, and the old version serves on") {
  const char* reason = "its worker exited with status 3";
  const char* last_rule = "v=2 0%";
  SUBCASE("the task exits") { started = {{"new", "2", false, false, kExit3}}; }
  SUBCASE("the task restarts its worker") { started = {{"new", "2", false, true, kExit3}}; }
  SUBCASE("it has failed before") {
    tasks.push_back({"earlier", "2", false, false, kEarlierExit});
    started = {{"new", "2", false, false, kExit3}};
  }
  SUBCASE("the command fails") {
    command_status = 7;
    reason = "the command exited with status 7";
  }
  SUBCASE("the task is refused") { started[0].refusal = reason = "the route is taken"; }
  SUBCASE("no task joins a cluster on one host") {
    started.clear();
    meanwhile = [](DeploySnapshot& seen) {
      seen.cluster.members[0].addr = "127.0.0.1";
      seen.cluster.members[0].port = 7946;
    };
    reason = "no task with v=2 has joined";
  }
  SUBCASE("the backend is wrong") {
    started[0].backends = {"wbe"};
    reason = "in the backend wbe";
  }
  SUBCASE("the tag is wrong") {
    started[0].version = "22";
    reason = "has started with v=22";
    last_rule = "v=1 100% v=2 0%";
  }
  CHECK(deploy() == "failed");
  CHECK_MESSAGE(has_said(reason), said);
  CHECK(elapsed < 15s);
  CHECK(to_text(rule) == last_rule);
  CHECK(task("old").is_alive);
  CHECK(end.ends_command);
}

TEST_CASE_FIXTURE(Site, "another service that is deployed with the same tag is no mistake") {
  started = {{.name = "api", .version = "2", .backends = {"api"}}};
  meanwhile = [this](DeploySnapshot& seen) {
    seen.backends_with_version = {"api"};
    if (elapsed == 1min) tasks.push_back({"new", "2"});
  };
  CHECK(deploy() == "done");
}

TEST_CASE_FIXTURE(Site, "an earlier attempt that a service manager keeps restarting does not fail the next") {
  set_rule("v=2 0%");
  tasks.push_back({"earlier", "2", false, false, kEarlierExit});
  std::string looping = "loop";
  tasks.push_back({looping, "2", false});
  meanwhile = [&](DeploySnapshot&) {
    task(looping) = {looping, "2", false, false, kExit3};
    looping += "+";
    tasks.push_back({looping, "2", false});
  };
  CHECK(deploy() == "done");
  CHECK(std::count(steps.begin(), steps.end(), "start") == 1);
}

TEST_CASE_FIXTURE(Site, "a version that fails right after the switch is taken back") {
  SUBCASE("it ends") {
    meanwhile = [this](DeploySnapshot&) {
      if (has_switched()) task("new").is_alive = false;
    };
  }
  SUBCASE("it fails its requests") {
    meanwhile = [this](DeploySnapshot& seen) {
      if (!has_switched()) return;
      seen.cluster.sidecars[0].servers.back().traffic = traffic_of(10, 9);
    };
  }
  CHECK(deploy() == "failed");
  CHECK(to_text(rule) == "v=2 0% move-clients");
  CHECK(task("old").is_alive);
  CHECK_FALSE(task("new").is_alive);
}

TEST_CASE_FIXTURE(Site,
                  "the old tasks stay for the probation, and a task that dies while they stop fails the command") {
  options.probation = 10s;
  bool old_survives = true;
  SUBCASE("in the probation") {
    meanwhile = [this](DeploySnapshot&) {
      if (elapsed == 11s) task("new").failure = kExit3;
    };
  }
  SUBCASE("afterwards") {
    old_survives = false;
    meanwhile = [this](DeploySnapshot&) {
      if (!task("old").is_alive) task("new").failure = kExit3;
    };
  }
  CHECK(deploy() == "failed");
  CHECK(task("old").is_alive == old_survives);
}

TEST_CASE_FIXTURE(Site, "a version that serves can be deployed again only with the command that has started it") {
  CHECK(deploy() == "done");
  CHECK(deploy() == "done");
  options.command = {"other"};
  CHECK(deploy() == "refused");
  options.command.clear();
  CHECK(deploy() == "done");
  CHECK(std::count(steps.begin(), steps.end(), "start") == 1);
}

TEST_CASE_FIXTURE(Site, "the tasks of a rejected version never stand in for the command") {
  started.clear();
  command_status = 7;
  CHECK(deploy() == "failed");
  command_status = 0;
  steps.clear();
  SUBCASE("they are healthy") {
    tasks.push_back({"leftover", "2"});
    CHECK(deploy() == "refused");
    CHECK(steps.empty());
  }
  SUBCASE("they are starting") {
    tasks.push_back({"leftover", "2", false});
    CHECK(deploy(2) == "interrupted");
    CHECK(steps.back() == "start");
  }
}

TEST_CASE_FIXTURE(Site, "a version that is ejected from its other backend fails before the switch") {
  tasks[0].backends = started[0].backends = {"web", "api"};
  meanwhile = [](DeploySnapshot& seen) {
    admin::Server& server = seen.cluster.sidecars[0].servers.back();
    if (server.node != "new") return;
    server.state = admin::ServerState::kEjected;
    server.traffic = traffic_of(6, 6);
  };
  CHECK(deploy() == "failed");
  CHECK(has_said("in the backend api"));
  CHECK(steps == Lines{"v=1 100% v=2 0%", "start", "stop new", "v=2 0%"});
}

TEST_CASE_FIXTURE(Site, "a version is watched and taken back although the answer to its switch was lost") {
  switch_status = 75;
  meanwhile = [this](DeploySnapshot&) {
    if (has_switched()) task("new").failure = kExit3;
  };
  CHECK(deploy() == "failed");
  CHECK(to_text(rule) == "v=2 0% move-clients");
}

TEST_CASE_FIXTURE(Site, "a deployment without a command leaves a record too") {
  options.command.clear();
  tasks.push_back({"new", "2"});
  CHECK(deploy() == "done");
  CHECK(memory.deployment != 0);
}

TEST_CASE_FIXTURE(Site, "a restart of the only old task neither ends the probation nor prevents the switch back") {
  options.probation = 10s;
  meanwhile = [this](DeploySnapshot&) {
    if (has_switched()) task("old").is_ready = false;
    if (elapsed == 8s) task("new").failure = kExit3;
  };
  CHECK(deploy() == "failed");
  CHECK(to_text(rule) == "v=1 100% v=2 0% move-clients");  // Requests wait only for a version that has a share.
  CHECK(task("new").is_alive);
}

TEST_CASE_FIXTURE(Site, "the probation lasts longer while a new task has answered none of its requests") {
  options.probation = 10s;
  bool hangs = false;
  SUBCASE("it has long polls") {}
  SUBCASE("a sidecar finds out late that it hangs") { hangs = true; }
  meanwhile = [&](DeploySnapshot& seen) {
    if (!has_switched()) return;
    admin::Server& server = seen.cluster.sidecars[0].servers.back();
    server.traffic = {.totals = admin::Totals{.asked = 50}};
    if (hangs && elapsed >= 20s) server.traffic->unanswered = 50;
  };
  CHECK(deploy() == (hangs ? "failed" : "done"));
  CHECK(task("old").is_alive == hangs);
}

TEST_CASE_FIXTURE(Site, "a deployment goes back undecided if the evidence stays weak, or the old version fails too") {
  std::uint32_t old_errors = 0;
  bool has_outage = false;
  bool had_switched = false;
  SUBCASE("two requests fail, and no more come") {}
  SUBCASE("an outage begins in the probation") { has_outage = true; }
  meanwhile = [&](DeploySnapshot& seen) {
    std::vector<admin::Server>& servers = seen.cluster.sidecars[0].servers;
    had_switched = had_switched || has_switched();
    if (had_switched && !has_switched() && has_outage) old_errors += 10;
    servers[0].traffic = traffic_of(100 + old_errors, old_errors);
    if (had_switched && servers.size() > 1) servers[1].traffic = has_outage ? traffic_of(20, 20) : traffic_of(2, 2);
  };
  CHECK(deploy() == "unfinished");
  CHECK(end.exit_code == kExitTemporary);
  CHECK(has_said(has_outage ? "but so does the old version" : "seems to fail"));
  CHECK((!has_switched() && task("old").is_alive));
}

TEST_CASE_FIXTURE(Site, "a deployment changes nothing if a sidecar has no totals") {
  meanwhile = [](DeploySnapshot& seen) { seen.cluster.sidecars[0].servers[0].traffic.emplace(); };
  CHECK(deploy() == "refused");
  CHECK(has_said("too old"));
  CHECK(steps.empty());
}

TEST_CASE_FIXTURE(Site, "a restarted sidecar that lacks the rule for a moment does not end the probation") {
  options.probation = 10s;
  meanwhile = [this](DeploySnapshot& seen) {
    if (elapsed == 8s) task("new").failure = kExit3;
    if (elapsed < 5s || elapsed > 6s) return;
    seen.shares.rule.clear();
    seen.shares.version = 0;
  };
  CHECK(deploy() == "failed");
  CHECK(to_text(rule) == "v=2 0% move-clients");
}

TEST_CASE_FIXTURE(Site, "a second run takes back a version that the first run has left unjudged") {
  CHECK(deploy(3) == "interrupted");
  memory.previous = share::version_id("v", "1");
  Duration fails_at = 1s;
  SUBCASE("it fails before the new probation") {}
  SUBCASE("it fails in the new probation") { fails_at = 4s; }
  meanwhile = [&](DeploySnapshot&) {
    if (elapsed == fails_at) task("new").failure = kExit3;
  };
  CHECK(deploy() == "failed");
  CHECK(to_text(rule) == "v=1 100% v=2 0% move-clients");
  CHECK(std::count(steps.begin(), steps.end(), "start") == 1);
  CHECK_FALSE(task("new").is_alive);
}

TEST_CASE_FIXTURE(Site, "a second run does not take back a version that has passed") {
  options.keeps_old = true;
  CHECK(deploy() == "done");
  meanwhile = [this](DeploySnapshot&) {
    if (elapsed == 4s) task("new").failure = kExit3;
  };
  CHECK(deploy() == "unfinished");
  CHECK(has_switched());
}

TEST_CASE_FIXTURE(Site, "the time in a maintenance does not count for the probation") {
  options.probation = 10s;
  Duration ends_at = 1h;
  SUBCASE("it lasts") {}
  SUBCASE("it ends") { ends_at = 11s; }
  meanwhile = [&](DeploySnapshot&) { is_in_maintenance = elapsed >= 8s && elapsed < ends_at; };
  CHECK(deploy() == "done");
  CHECK(task("old").is_alive == is_in_maintenance);
  CHECK(is_unjudged(look().shares, options) == is_in_maintenance);
  CHECK((is_in_maintenance || elapsed >= ends_at + 10s));
}

TEST_CASE_FIXTURE(Site, "a failed first version leaves no rule") {
  tasks.clear();
  started = {{"new", "2", false, false, kExit3}};
  CHECK(deploy() == "failed");
  CHECK(rule.empty());
}

TEST_CASE_FIXTURE(Site, "a deployment in steps does not begin while a sidecar cannot count requests") {
  options.has_steps = true;
  meanwhile = [](DeploySnapshot& seen) { seen.shares.sidecars[0].backends[0].is_counted = false; };
  CHECK(deploy() == "refused");
  CHECK(steps.empty());
}

TEST_CASE_FIXTURE(Site, "a version that fails right after its last step is taken back") {
  options.has_steps = true;
  command_status = -1;
  meanwhile = [this](DeploySnapshot&) {
    if (has_switched()) task("new").failure = kExit3;
  };
  CHECK(deploy() == "failed");
  CHECK(has_said("exited with status 3"));
  CHECK(to_text(rule) == "v=2 0% move-clients");
  CHECK(task("old").is_alive);
}

TEST_CASE_FIXTURE(Site, "a mistake is not told as progress before it is told as the failure") {
  started.clear();
  meanwhile = [this](DeploySnapshot&) {
    if (elapsed == 8s) tasks.push_back({.name = "new", .version = "2", .backends = {"wbe"}});
  };
  CHECK(deploy() == "failed");
  CHECK(has_said("in the backend wbe"));
  CHECK_FALSE(has_said("--backend web\nthe task new"));
}

TEST_CASE_FIXTURE(Site, "the old tasks stay while a sidecar may still need them") {
  SUBCASE("it has not switched") {
    meanwhile = [this](DeploySnapshot& seen) {
      seen.shares.sidecars[0].backends[0].waits_for = has_switched() ? "x" : "";
    };
  }
  SUBCASE("it has gone since the switch") {
    meanwhile = [this](DeploySnapshot& seen) {
      if (has_switched()) seen.shares.lost = {"lost"};
    };
  }
  CHECK(deploy() == "unfinished");
  CHECK(steps.back() == "v=2 100%");
}

TEST_CASE_FIXTURE(Site, "of two deployments at once, the earlier one gives way and stops nothing") {
  std::size_t after = 2;
  const char* theirs = "v=1 100% v=2 0% v=3 0%";
  SUBCASE("before its switch") {}
  SUBCASE("after its switch") {
    after = 3;
    theirs = "v=3 100%";
  }
  meanwhile = [&](DeploySnapshot&) {
    if (steps.size() == after) set_rule(theirs);
  };
  CHECK(deploy() == "replaced");
  CHECK(steps.size() == after);
}

TEST_CASE_FIXTURE(Site, "a deployment does not begin beside another version's canary") {
  set_rule("v=3 5%");
  CHECK(deploy() == "refused");
  CHECK(steps.empty());
}

TEST_CASE_FIXTURE(Site, "the rollout's verdict decides which tasks a deployment stops") {
  options.has_steps = true;
  SUBCASE("passed") { CHECK(deploy() == "done"); }
  SUBCASE("rolled back") {
    rollout_status = 1;
    rule_after_rollout = "v=1 100% v=2 0%";
    CHECK(deploy() == "failed");
  }
  SUBCASE("undecided") {
    rollout_status = 75;
    rule_after_rollout = "v=1 100% v=2 5%";
    CHECK(deploy() == "unfinished");
  }
  CHECK(end.exit_code == rollout_status);
  CHECK(task("old").is_alive == (rollout_status != 0));
  CHECK(task("new").is_alive == (rollout_status != 1));
}

TEST_CASE_FIXTURE(Site, "a deployment names an old task that is started again") {
  meanwhile = [this](DeploySnapshot&) { task("old").is_alive = true; };
  CHECK(deploy() == "done");
  CHECK(has_said("started again and stand by (old)"));
}

TEST_CASE_FIXTURE(Site, "a rollback returns only to the version that served before") {
  options.rolls_back = true;
  options.tag = {};
  tasks = {{"older", "0"}, {"old", "1"}, {"new", "2"}};
  set_rule("v=2 100%");
  memory.previous = share::version_id("v", "1");
  Lines wanted;
  SUBCASE("it runs") { wanted = {"v=1 100% v=2 0% move-clients"}; }
  SUBCASE("it has gone") { task("old").is_alive = false; }
  SUBCASE("it is rolled back itself") { set_rule("v=2 100% v=1 0%"); }
  SUBCASE("the others have never served") { memory = {.is_complete = true}; }
  SUBCASE("there is no rule") { set_rule(""); }
  SUBCASE("there is a canary") {
    set_rule("v=1 100% v=2 5%");
    wanted = {"v=1 100% v=2 0% move-clients"};
  }
  SUBCASE("it has no tag") {
    tasks = {{"plain", ""}, {"new", "2"}};
    memory = {};
    wanted = {"v=2 0% move-clients"};
  }
  CHECK(deploy() == (wanted.empty() ? "refused" : "done"));
  CHECK(steps == wanted);
}

TEST_CASE_FIXTURE(Site, "a task has exited when its process has, or a moment after it has left") {
  ExitWatch watch({"old"});
  const Instant start{};
  task("old").is_alive = false;
  CHECK_FALSE(watch.judge(start, look().cluster).holds);
  SUBCASE("on another host") { CHECK(watch.judge(start + 2s, look().cluster).holds); }
  SUBCASE("on this host") {
    watch.on_process("old", true);
    CHECK_FALSE(watch.judge(start + 9s, look().cluster).holds);
    watch.on_process("old", false);
    CHECK(watch.judge(start + 9s, look().cluster).holds);
  }
  SUBCASE("and was started again") {
    task("old").is_alive = true;
    CHECK(watch.judge(start + 1s, look().cluster).holds);
  }
}

TEST_CASE_FIXTURE(Site, "a new task that is ejected from another backend without an answer fails the deployment") {
  started[0].backends.emplace_back("api");
  meanwhile = [](DeploySnapshot& seen) {
    for (admin::Server& server : seen.cluster.sidecars[0].servers) {
      if (server.pool != "api") continue;
      server.state = admin::ServerState::kEjected;
      server.traffic = {.totals = admin::Totals{.asked = 5}};
    }
  };
  CHECK(deploy() == "failed");
  CHECK(has_said("answers few or none in the backend api"));
  CHECK(task("old").is_alive);
}

TEST_CASE_FIXTURE(Site, "a switch back that no sidecar takes is repeated for a limited time") {
  Duration outage = 30s;
  SUBCASE("the sidecar returns") {}
  SUBCASE("the sidecar stays away") { outage = 5min; }
  meanwhile = [this, outage](DeploySnapshot&) {
    if (!has_switched()) return;
    task("new").is_alive = false;
    refuses_rules_until = outage;
  };
  CHECK(deploy() == (outage == 30s ? "failed" : "unfinished"));
  CHECK(has_switched() == (outage != 30s));
  CHECK(has_said("keeps its requests until you run") == has_switched());
}

TEST_CASE_FIXTURE(Site, "a rollback waits for a task of the previous version that is starting") {
  tasks = {{"old", "1", false}, {"new", "2"}};
  SUBCASE("after a switch") { set_rule("v=2 100%"); }
  SUBCASE("beside a canary") { set_rule("v=2 10%"); }
  options.rolls_back = true;
  meanwhile = [this](DeploySnapshot&) { task("old").is_ready = elapsed > 4s; };
  CHECK(deploy() == "done");
}

TEST_CASE_FIXTURE(Site, "the probation starts again after one of a sidecar's HAProxies was away") {
  Duration back_at = 20s;
  SUBCASE("it returns") {}
  SUBCASE("it stays away") { back_at = 5min; }
  options.probation = 10s;
  meanwhile = [this, back_at](DeploySnapshot& seen) {
    if (has_switched() && elapsed < back_at) return;
    for (admin::Server& server : seen.cluster.sidecars[0].servers) {
      server.proxies = 2;
      server.proxies_in_rotation *= 2;
      server.proxies_standby *= 2;
    }
  };
  CHECK(deploy() == (back_at == 20s ? "done" : "unfinished"));
  CHECK(task("old").is_alive == (back_at != 20s));
  CHECK(elapsed >= 29s);
}

TEST_CASE_FIXTURE(Site, "the probation starts again after a sidecar was absent") {
  options.probation = 10s;
  meanwhile = [this](DeploySnapshot& seen) {
    if (has_switched() && elapsed < 20s) seen.shares.lost = {"other"};
  };
  CHECK(deploy() == "done");
  CHECK(elapsed >= 30s);
}

TEST_CASE_FIXTURE(Site, "a rollback names the other backends in which the version keeps serving") {
  tasks = {{"old", "1"}, {.name = "new", .version = "2", .backends = {"web", "api"}}};
  set_rule("v=2 100%");
  options.rolls_back = true;
  CHECK(deploy() == "done");
  CHECK(has_said("still get requests in the backend api"));
}

}  // namespace shoal::cli::deployment_test
