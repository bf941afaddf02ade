#include "sim/changes/commands.h"

#include <algorithm>
#include <memory>

#include "cli/deploy/deployment.h"
#include "cli/renew/renew_run.h"
#include "cli/rollout/rollout_snapshot.h"
#include "cli/share/share_change.h"

namespace shoal::test::changes {
namespace {

constexpr Duration kDeployPause = 300ms;
constexpr Duration kCommandLimit = 20min;

class Deploy {
 public:
  explicit Deploy(World& world) : world_(world) {
    options_.backend = kBackend;
    options_.command = {"start"};
    options_.probation = Scenario::kProbation;
    options_.has_steps = world.scenario.command == Command::kDeployInSteps;
    options_.steps = {2500, share::kWhole};
    options_.hold = 15s;
    options_.timeout = 1min;
    SHOAL_ASSERT(share::parse_tag("version=v2", options_.tag).empty());
  }

  Report run() {
    std::optional<cli::Deployment> deployment;
    for (;;) {
      SHOAL_ASSERT(world_.now() - world_.began_at() < kCommandLimit);
      if (!deployment || world_.take_interruption()) deployment.emplace(options_, to_ms(world_.now() - Instant{}));
      world_.pass(kDeployPause);
      deployment->on_snapshot({world_.cluster(), world_.proxy.shares(), {}});
      const cli::DeployStep step = deployment->next(world_.now());
      for (const cli::DeployNews& news : deployment->take_news()) world_.note(news.message);
      if (step.kind == Kind::kEnd) return report_of(*deployment);
      const bool changes_rule = step.kind == Kind::kSetShares || step.kind == Kind::kClearShare;
      if (!changes_rule) leave_mark(step.mark);
      if (const Error error = act(step); error.code != 0) deployment->on_step_failed(error);
      if (changes_rule) leave_mark(step.mark);
      if (step.kind == Kind::kStartCommand) deployment->on_command_ended(0);
    }
  }

 private:
  using Kind = cli::DeployStep::Kind;

  Report report_of(const cli::Deployment& deployment) {
    const cli::DeployEnd& end = deployment.end();
    Report report{
        end.exit_code,  end.message, end.result == "failed" && world_.tasks.size() > world_.scenario.tasks, {}, {},
        gave_up_old_at_};
    report.is_sidecar_away = world_.proxy.sidecar() == nullptr;
    if (report.is_sidecar_away) return report;
    const std::vector<std::string> tags = deployment.serving();
    report.old_serves = std::count(tags.begin(), tags.end(), "version=v1") > 0;
    report.new_serves = std::count(tags.begin(), tags.end(), "version=v2") > 0;
    return report;
  }

  void leave_mark(cli::DeployMark mark) {
    const admin::ShareAnswer answer = world_.proxy.shares();
    if (mark != cli::DeployMark::kNone && !answer.rule.empty())
      world_.proxy.remember(cli::marked_memory(answer, options_, mark));
  }

  Error act(const cli::DeployStep& step) {
    switch (step.kind) {
      case Kind::kStartCommand:
        for (std::uint32_t i = 0; i < world_.scenario.tasks; ++i) world_.start_task(2);
        return {};
      case Kind::kStopTasks:
        for (const std::string& name : step.tasks) {
          if (name.starts_with("v1")) gave_up_old_at_ = earlier(gave_up_old_at_, world_.now());
          world_.task(name).stop();
        }
        world_.pass(1s);
        return {};
      case Kind::kSetShares:
      case Kind::kClearShare: {
        const cli::ShareOptions share{.backend = kBackend,
                                      .rule = step.shares,
                                      .clear = step.kind == Kind::kClearShare,
                                      .is_of_deployment = true};
        const Result<std::string> rule = cli::wanted_rule(share, world_.proxy.shares());
        if (!rule.ok()) return rule.error();
        return world_.proxy.set_rule(rule.value()) ? Error() : Error{cli::kExitFailed, "no sidecar can apply a rule"};
      }
      case Kind::kRollOut: return roll_out();
      case Kind::kWait:
      case Kind::kEnd: break;
    }
    return {};
  }

  Error roll_out() {
    admin::ShareAnswer answer = world_.proxy.shares();
    share::RolloutRules rules(cli::rule_in_force(answer, kBackend), options_.tag, false,
                              cli::rule_facts(answer, kBackend));
    share::RolloutPlan plan = cli::wanted_plan(options_, answer);
    const share::Fleet fleet = cli::fleet_of(options_, answer, world_.cluster().servers());
    if (std::string why = fit_plan(plan, rules, fleet, kBackend); !why.empty()) return {cli::kExitFailed, why};
    share::Rollout rollout(plan, world_.now());
    std::string rule;
    std::uint64_t revision = 0;
    while (rollout.phase() != share::Rollout::Phase::kEnded) {
      if (rollout.must_set_rule()) {
        rule = to_text(rules.with_amount(rollout.amount()).value());
        while (!world_.proxy.set_rule(rule)) world_.pass(1s);
        revision = world_.proxy.shares().version;
        world_.note(rule);
      } else {
        world_.pass(1s);
      }
      rollout.on_snapshot(world_.now(), cli::rollout_snapshot(options_, world_.proxy.shares(), rule, revision));
    }
    if (rollout.reason() == share::Rollout::Reason::kDone) return {};
    return rollout.has_failed() ? Error{cli::kExitFailed, "rolled back"} : Error{cli::kExitTemporary, "undecided"};
  }

  World& world_;
  cli::DeployOptions options_;
  Instant gave_up_old_at_ = kNever;
};

class Client final : public cli::RenewClient {
 public:
  explicit Client(World& world) : world_(world) {}

  std::unique_ptr<RenewClient> at(const std::string&) override { return std::make_unique<Client>(world_); }
  [[nodiscard]] const std::string& socket() const override { return socket_; }
  void reconnect() override {}

  Instant now() override { return world_.now(); }
  void pause(Duration time) override { world_.pass(time); }
  Result<bool> poll(const cli::Pace& pace, const std::function<Result<bool>()>& is_done) override {
    for (const Instant until = now() + pace.limit;; pause(pace.longest_pause)) {
      Result<bool> done = is_done();
      if (!done.ok() || done.value() || now() >= until) return done;
    }
  }
  cli::TokenTime token_time() override { return {}; }

  Result<cli::ClusterSnapshot> cluster() override { return world_.cluster(); }
  Result<cli::ClusterSnapshot> fresh_cluster() override { return world_.cluster(); }
  std::string await_all_sidecars() override { return world_.proxy.sidecar() == nullptr ? "it is away" : ""; }

  std::uint64_t new_request(const std::string&) override {
    return static_cast<std::uint64_t>(to_ms(now() - Instant{}));
  }
  Result<admin::RenewReport> begin(const std::string& task, std::uint64_t id) override {
    if (world_.scenario.command == Command::kRenew) return ask(task, admin::RenewAction::kBegin, id);
    for (Task& other : world_.tasks) {
      if (world_.scenario.disturbance == Disturbance::kCompany)
        static_cast<void>(other.answer({{}, admin::RenewAction::kReload, id}));
    }
    return ask(task, admin::RenewAction::kReload, id);
  }
  Result<admin::RenewReport> ask(const std::string& task, admin::RenewAction action, std::uint64_t id) override {
    return world_.task(task).answer({task, action, id});
  }
  Result<void> put_into_maintenance(const std::string& task) override {
    if (sidecar::Harness* const sidecar = world_.proxy.sidecar()) sidecar->wish(task, announce::Wish::kMaint);
    return {};
  }
  void add_lines_from_journal(admin::LastOutput&) override {}

  void say(const std::string& step) override { world_.note(step); }
  void print_warning(const std::string& problem) override { world_.note(problem); }

 private:
  World& world_;
  const std::string socket_ = "socket";
};

Report renew(World& world) {
  using Result = cli::TaskRenewal::Result;
  const bool is_reload = world.scenario.command == Command::kReload;
  Client client(world);
  std::vector<cli::TaskRenewal> tasks;
  for (const Task& task : world.tasks) {
    if (!is_reload || tasks.empty()) tasks.push_back({std::string(task.name()), client.socket()});
  }
  cli::renew_in_turn(client, {.is_reload = is_reload, .probation = Scenario::kProbation}, tasks);
  const cli::Outcome outcome = cli::tell_renewals(tasks, {});
  Report report{outcome.exit_code, cli::error_of(outcome).message};
  for (const cli::TaskRenewal& task : tasks) {
    report.blames_new = report.blames_new || (task.result == Result::kFailed && !task.report.doubt);
    if (task.result == Result::kRenewed) report.new_serves = true;
    if (task.result == Result::kFailed && task.report.old_worker_serves && !task.report.unconfirmed)
      report.old_serves = true;
  }
  if (outcome.exit_code == 0 && tasks.size() == world.tasks.size()) report.old_serves = false;
  for (const Task& task : world.tasks) report.gave_up_old_at = earlier(report.gave_up_old_at, task.gave_up_old_at());
  return report;
}

}  // namespace

Report run_command(World& world) {
  if (world.scenario.deploys()) return Deploy(world).run();
  Report first = renew(world);
  if (first.exit_code == 0 || world.scenario.disturbance != Disturbance::kSecondAttempt) return first;
  world.note(first.message);
  return renew(world);
}

}  // namespace shoal::test::changes
