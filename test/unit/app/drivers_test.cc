// Runs the drivers of the commands that wait against a scripted cluster, with lost members and signals.
#include <doctest/doctest.h>

#include "answers.h"
#include "app/cli/deploy_driver.h"
#include "app/cli/renew_driver.h"
#include "app/cli/rollout_driver.h"
#include "app/cli/share_driver.h"
#include "app/cli/steer_driver.h"
#include "app/cli/wait_driver.h"
#include "scripted_host.h"

namespace shoal::app::drivers_test {
namespace {

using cli::has;

/// Plays a cluster whose backend "web" has the tasks "old" (v1) and "new" (v2). Both sidecars apply a rule at once.
struct Cluster : ScriptedHost {
  Cluster() {
    answer = [this](const ScriptedRequest& request) {
      if (before_answer) before_answer(request);
      if (std::none_of(running.begin(), running.end(), [&](const auto& one) { return one.socket == request.socket; })) {
        return nobody_listens();
      }
      if (request.path == "/v1/members")
        return ok_with(to_json(request.socket == newcomer ? std::vector{members.back()} : members));
      if (request.path == "/v1/share") return share(request.body);
      if (request.path != "/v1/survey") return other(request);
      return ok_with(to_json(std::vector<admin::SidecarServers>{{"a", {}, {}, 0, servers}, {"b", {}, {}, 0, servers}}));
    };
  }

  ScriptedReply share(const std::string& body) {
    admin::ShareRequest request;
    REQUIRE(read_request(body, request).empty());
    if (request.rule) {
      shares.rule = *request.rule;
      ++shares.version;
    }
    for (admin::SidecarShares& sidecar : shares.sidecars) {
      if (sidecar.name == lagging) continue;
      sidecar.backends[0].rule = shares.rule;
      sidecar.backends[0].version = shares.version;
    }
    return ok_with(to_json(shares));
  }

  /// From the virtual time `when` on, only the shoal at /run/b is left.
  void lose_member_at(Duration when) {
    before_answer = [this, when](const ScriptedRequest&) {
      if (elapsed >= when) running = {{"/run/b", "sidecar", 2}};
    };
  }
  void send_signal_at(Duration when, int signal) {
    before_answer = [this, when, signal](const ScriptedRequest&) {
      if (elapsed >= when) arrived_signal = signal;
    };
  }
  cli::Outcome roll_out(const cli::RolloutOptions& options) {
    return run_rollout(options, client, [this](const std::string& line) { return print(line); });
  }

  std::vector<admin::Member> members = {cli::living("old", {{"role", "task"}, {"version", "v1"}}),
                                        cli::living("new", {{"role", "task"}, {"version", "v2"}}),
                                        cli::living("a", {{"role", "sidecar"}})};
  std::vector<admin::Server> servers = {cli::serving("old", "web", "v1"), cli::serving("new", "web", "v2")};
  admin::ShareAnswer shares = cli::applied_share();
  std::string newcomer;  // The shoal at this socket knows only itself.
  std::string lagging;   // The sidecar of this name applies no rule.
  std::function<void(const ScriptedRequest&)> before_answer;
  std::function<ScriptedReply(const ScriptedRequest&)> other = [](const ScriptedRequest&) { return status_of(404); };
};

cli::DeployOptions options_for(std::string_view tag) {
  cli::DeployOptions options;
  options.backend = "web";
  REQUIRE(share::parse_tag(tag, options.tag).empty());
  return options;
}

ScriptedReply renewal(admin::RenewState state) { return ok_with(to_json(admin::RenewReport{state, "a step"})); }

}  // namespace

TEST_CASE_FIXTURE(Cluster, "a wait outlives the member that it asks") {
  REQUIRE_FALSE(client.connect());
  before_answer = [this](const ScriptedRequest&) {
    if (elapsed >= 2s) running = {{"/run/b", "sidecar", 2}};
    if (elapsed >= 4s) servers.clear();
  };
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  cli::Outcome outcome;
  wait_for_goal(client, 1min, {cli::WaitGoal::Kind::kGone, 0, {}, {"version=v1"}, {}}, json, outcome);
  json.end_object();
  CHECK(outcome.exit_code == 0);
  CHECK(elapsed >= 4s);
  CHECK(elapsed < 5s);
}

TEST_CASE_FIXTURE(Cluster, "a share that a sidecar does not apply fails in one line for deploy, and says what stays") {
  lagging = "b";
  cli::ShareOptions options;
  options.backend = "web";
  REQUIRE(share::parse_rule("version=v2 50%", options.rule).empty());
  const cli::Outcome outcome = run_share(options, true, client);
  CHECK(last_words == "the rule stays set");
  CHECK(elapsed >= options.timeout);
  CHECK(outcome.errors.back().starts_with("  b"));
  CHECK(cli::error_of(outcome).code == 1);
  CHECK(has(cli::error_of(outcome).message, "the rule stays set, but 1 of 2 sidecars have not applied that: b"));
}

TEST_CASE_FIXTURE(Cluster, "a drain succeeds for a task that is stopping, whatever words the refusal has") {
  other = [](const ScriptedRequest&) { return status_of(409, "in other words", ErrorKind::kStopping); };
  cli::SteerOptions options{
      .wish = "drain", .names = {"old", "new"}, .tags = {}, .backend = {}, .message = {}, .says_yes = true};
  CHECK(run_steer(options, client).exit_code == 0);
  other = [](const ScriptedRequest&) { return status_of(409, admin::kTaskIsStopping, ErrorKind::kRefused); };
  CHECK(run_steer(options, client).exit_code == 1);
}

TEST_CASE_FIXTURE(Cluster, "a command for several tasks exits with 75 only if it has reached none of them") {
  REQUIRE_FALSE(client.connect());
  std::string silent = "name";
  other = [&silent](const ScriptedRequest& request) {
    if (has(request.body, silent)) return status_of(504);
    return renewal(has(request.body, "check") ? admin::RenewState::kPossible : admin::RenewState::kRenewed);
  };
  const cli::SteerOptions options{
      .wish = "drain", .names = {"old", "new"}, .tags = {}, .backend = {}, .message = {}, .says_yes = true};
  CHECK(run_steer(options, client).exit_code == 75);
  CHECK(run_renew(client, {1min}, {{"old", "/run/a"}, {"new", "/run/a"}}).exit_code == 75);
  silent = R"("new")";
  CHECK(run_steer(options, client).exit_code == 1);
  silent = R"("new","action":"begin")";
  CHECK(run_renew(client, {1min}, {{"old", "/run/a"}, {"new", "/run/a"}}).exit_code == 1);
}

TEST_CASE_FIXTURE(Cluster, "a renewal passes over a sidecar that is not shoal, even if the error has no code") {
  REQUIRE_FALSE(client.connect());
  other = [](const ScriptedRequest& request) {
    return renewal(has(request.body, "check") ? admin::RenewState::kPossible : admin::RenewState::kRenewed);
  };
  shares.sidecars[0].error = "in any words";
  members.back() = cli::living(shares.sidecars[0].name, {{"role", "sidecar"}});
  CHECK(run_renew(client, {1min}, {{"old", "/run/a"}}).exit_code == 0);
  members.back().tags.emplace_back("shoal", "3");
  CHECK(has(cli::error_of(run_renew(client, {1min}, {{"old", "/run/a"}})).message, "needs all sidecars"));
}

TEST_CASE_FIXTURE(Cluster, "a renewal is followed through another member") {
  REQUIRE_FALSE(client.connect());
  lose_member_at(1s);
  other = [this](const ScriptedRequest& request) {
    if (has(request.body, "check")) return renewal(admin::RenewState::kPossible);
    return renewal(elapsed < 3s ? admin::RenewState::kRunning : admin::RenewState::kRenewed);
  };
  CHECK(run_renew(client, {1min}, {{"old", "/run/a"}, {"new", "/run/a"}}).exit_code == 0);
  CHECK(has(out, "old: renewed\n"));
  CHECK(has(out, "new: renewed\n"));
  CHECK(has(last_words, "the renewal of new is not cancelled"));
}

TEST_CASE_FIXTURE(Cluster, "a member without the right to renew only stands in until the first one is back") {
  REQUIRE_FALSE(client.connect());
  before_answer = [this](const ScriptedRequest&) {
    running = {{"/run/b", "task", 2}};
    if (elapsed < 1s || elapsed > 4s) running.push_back({"/run/a", "sidecar", 1});
  };
  other = [this](const ScriptedRequest& request) {
    if (request.socket == "/run/b") return status_of(403);
    if (has(request.body, "check")) return renewal(admin::RenewState::kPossible);
    return renewal(elapsed < 3s ? admin::RenewState::kRunning : admin::RenewState::kRenewed);
  };
  CHECK(run_renew(client, {1min}, {{"old", "/run/a"}}).exit_code == 0);
  CHECK(client.socket() == "/run/a");
}

TEST_CASE_FIXTURE(Cluster, "a rollout returns to the first member when that is back, and has met the others") {
  before_answer = [this](const ScriptedRequest&) {
    running = {{"/run/b", "task", 2}};
    if (elapsed < 1s || elapsed > 10s) running.push_back({"/run/a", "sidecar", 1});
    newcomer = elapsed > 1s && elapsed < 15s ? "/run/a" : "";
    if (elapsed > 3s && elapsed < 15s) CHECK(client.socket() == "/run/b");
    if (elapsed >= 20s) arrived_signal = SIGINT;
  };
  CHECK(roll_out(options_for("version=v2")).exit_code == 130);
  CHECK(requests.back().socket == "/run/a");
}

TEST_CASE_FIXTURE(Cluster, "without gossip a rollout does not go on through another shoal") {
  members.resize(1);
  members[0].port = 0;
  lose_member_at(2s);
  CHECK(roll_out(options_for("version=v2")).exit_code == 69);
  CHECK(requests.back().socket == "/run/a");
}

TEST_CASE_FIXTURE(Cluster, "a renewal that has begun is not reported as refused by a member that is too old") {
  REQUIRE_FALSE(client.connect());
  lose_member_at(1s);
  other = [](const ScriptedRequest& request) {
    if (request.socket == "/run/b") return status_of(404);
    return renewal(has(request.body, "check") ? admin::RenewState::kPossible : admin::RenewState::kRunning);
  };
  const cli::Outcome outcome = run_renew(client, {1min}, {{"old", "/run/a"}});
  CHECK(outcome.exit_code == 1);
  CHECK(has(cli::error_of(outcome).message, "the result is not known"));
  CHECK_FALSE(has(cli::error_of(outcome).message, "nothing was changed"));
}

TEST_CASE_FIXTURE(Cluster, "a rollout goes on through another member, until a signal makes it say which share stays") {
  before_answer = [this](const ScriptedRequest&) {
    if (elapsed >= 2s) running = {{"/run/b", "sidecar", 2}};
    if (elapsed >= 20s) arrived_signal = SIGHUP;
  };
  const cli::Outcome outcome = roll_out(options_for("version=v2"));
  CHECK(outcome.exit_code == 129);
  CHECK(has(outcome.errors.back(), "interrupted; the last share stays"));
  CHECK(requests.back().socket == "/run/b");
}

TEST_CASE_FIXTURE(Cluster, "a rollout reaches no verdict through a task that has lost the last sidecar too") {
  before_answer = [this](const ScriptedRequest&) {
    if (elapsed < 2s) return;
    running = {{"/run/b", "task", 2}};
    shares.sidecars.clear();
  };
  const cli::Outcome outcome = roll_out(options_for("version=v2"));
  CHECK(outcome.exit_code == 69);
  CHECK(has(outcome.errors.back(),
            "/run/a does not answer, and the other shoals here reach no sidecar; the last share stays"));
  CHECK(elapsed < 15s);
}

TEST_CASE_FIXTURE(Cluster, "a rollout whose only sidecar hangs exits with 75, although a task stands in") {
  answer = [this, healthy = answer](const ScriptedRequest& request) {
    if (elapsed < 2s) return healthy(request);
    running = {{"/run/a", "sidecar", 1}, {"/run/b", "task", 2}};
    shares.sidecars.clear();
    return request.socket == "/run/a" ? no_response() : healthy(request);
  };
  CHECK(roll_out(options_for("version=v2")).exit_code == 75);
  CHECK(requests.back().socket == "/run/b");
}

TEST_CASE_FIXTURE(Cluster, "a rollout gives up when no member is left") {
  before_answer = [this](const ScriptedRequest&) {
    if (elapsed >= 2s) running.clear();
  };
  CHECK(roll_out(options_for("version=v2")).exit_code == 69);
  CHECK(elapsed < 15s);
}

TEST_CASE("a deployment that waits for its tasks says what stays, under each signal") {
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    Cluster cluster;
    cluster.shares.rule = "version=v1 100% version=v2 0%";
    cluster.send_signal_at(20s, signal);
    const cli::Outcome outcome = run_deploy(options_for("version=v3"), cluster.client);
    CHECK(outcome.exit_code == 128 + signal);
    CHECK(has(outcome.errors.back(), "interrupted; the tasks and the rule stay, and the same command resumes"));
  }
}

TEST_CASE_FIXTURE(Cluster, "a deployment waits on through another member") {
  shares.rule = "version=v1 100% version=v2 0%";
  lose_member_at(2s);
  cli::DeployOptions options = options_for("version=v3");
  options.timeout = 1min;
  const cli::Outcome outcome = run_deploy(options, client);
  CHECK(elapsed >= 1min);
  CHECK(requests.back().socket == "/run/b");
  CHECK_FALSE(has(outcome.errors.back(), "connection refused"));
}

}  // namespace shoal::app::drivers_test
