#include "sim/releases/cluster.h"

#include <algorithm>

#include "sidecar/unnamed_versions.h"
#include "support/counting_haproxy.h"

namespace shoal::test::releases {
namespace {

constexpr Duration kTick = 25ms;

sidecar::Options options_of(const Setup& setup) {
  sidecar::Options options = sidecar::Harness::default_options();
  options.registry.members_max = 256;
  options.eject.by_default = setup.ejects;
  return options;
}

share::Share share_of(int version, std::uint16_t amount = 0) {
  share::Share share;
  SHOAL_ASSERT(share::parse_tag("version=v" + std::to_string(version), share).empty());
  share.amount = amount;
  return share;
}

}  // namespace

Cluster::Cluster(const Setup& setup, Rng rng) : setup_(setup), rng_(rng), stage_(options_of(setup)) {
  stage_.haproxy().amend = [this](const std::string& line, std::string& answer) { amend(line, answer); };
  restart_sidecar();
}

std::optional<std::string_view> Cluster::find(const sidecar::TaskRecord& task, std::string_view name) const {
  return name == "version" ? task.node.view().substr(0, task.node.view().find('-')) : "";
}

std::uint64_t Cluster::wall_clock_ms() const { return 1 + static_cast<std::uint64_t>(to_ms(stage_.now - Instant{})); }

// ---- starting and stopping tasks and the sidecar

void Cluster::announce(Task& task) {
  stage_.member(task.node, task.host);
  stage_.announce(task.node, sidecar::Harness::word(task.start_id, 1));
  const sidecar::Registry& registry = stage_.core->registry();
  task.server = registry[registry.find(task.node)].server.view();
  pass(kTick);
}

Worker& Cluster::start(int version) {
  const std::string node = "v" + std::to_string(version) + "-" + std::to_string(++hosts_);
  tasks_.push_back({node, {}, version, hosts_, wall_clock_ms(), Worker(setup_.overload)});
  announce(tasks_.back());
  return tasks_.back().worker;
}

void Cluster::stop(int version) {
  const auto task =
      std::find_if(tasks_.begin(), tasks_.end(), [version](const Task& each) { return each.version == version; });
  stage_.depart(task->node, task->start_id, 2);
  pass(4 * kTick);
  stage_.member(task->node, task->host, MemberStatus::kLeft);
  tasks_.erase(task);
}

std::uint32_t Cluster::tasks(int version) const {
  return static_cast<std::uint32_t>(
      std::count_if(tasks_.begin(), tasks_.end(), [version](const Task& each) { return each.version == version; }));
}

void Cluster::restart_sidecar() {
  const sidecar::BackendRule* const last = stage_.core->shares().find("shoal");
  const std::optional<share::RuleMemory> memory = last == nullptr ? std::nullopt : last->memory();
  stage_.start_sidecar();
  sidecar_started_ms_ = wall_clock_ms();
  stage_.change_shares({}, [this](sidecar::ShareRules& rules) { return rules.set_tag_source(this), false; });
  set_rule(rule_, rule_version_, memory);
  const std::size_t first = rng_.below(100);
  for (std::size_t i = 0; i < tasks_.size(); ++i) announce(tasks_[(first + i) % tasks_.size()]);
  stage_.cluster_ready();
}

// ---- the operator's commands

void Cluster::set_rule(const share::Rule& rule, std::uint64_t version, const std::optional<share::RuleMemory>& memory) {
  rule_ = rule;
  rule_version_ = version;
  stage_.change_shares("shoal", [&](sidecar::ShareRules& rules) {
    // `is_new` distinguishes a rule that was just set from one that predates the sidecar. In its first seconds, a
    // sidecar is still receiving the existing rules, so it compares the rule's timestamp, `version`, with its own start
    // time. Later, every rule that arrives is new. The real SidecarShares class uses the same logic.
    const bool is_new = stage_.now >= rules.all_heard_at() || version >= sidecar_started_ms_;
    return rules.set_rule("shoal", rule_, {version, is_new, memory});
  });
}

share::RuleFacts Cluster::facts() const {
  share::RuleFacts facts;
  for (int version = 1; version <= hosts_; ++version) {
    if (tasks(version) == 0) facts.without_tasks.push_back(share_of(version));
  }
  if (const auto* const rule = stage_.core->shares().find("shoal"))
    facts.previous = previous_version(*stage_.core, *rule);
  return facts;
}

void Cluster::share(int version, std::uint16_t amount) {
  share::Rule change;
  change.shares.push_back(share_of(version, amount));
  share::Rule rule = rule_;
  SHOAL_ASSERT(apply_change(rule, change, facts()).empty());
  set_rule(rule, wall_clock_ms());
  pass(100ms);
}

share::RolloutSnapshot Cluster::look(int version, std::uint16_t amount) const {
  const sidecar::BackendRule& rule = *stage_.core->shares().find("shoal");
  const auto own = static_cast<std::size_t>(rule.rule.find(share_of(version)) - rule.rule.shares.begin());
  share::SidecarSnapshot look{"sidecar", rule.number, {}, {}};
  for (std::size_t side = 0; side < share::kSidesMax; ++side) {
    (side == own ? look.new_side : look.old_side).counts += rule.counters[side].counts();
  }
  look.new_side.tasks = look.new_side.healthy = tasks(version);
  look.old_side.tasks = look.old_side.healthy = static_cast<std::uint32_t>(tasks_.size()) - tasks(version);
  look.old_side.possible = share::kWhole - amount;
  return {false, true, {look}};
}

bool Cluster::rollout(int version, bool keeps_clients) {
  share::RolloutRules rules(rule_, share_of(version), keeps_clients, facts());
  share::Rollout rollout({.steps = {1000, 5000, share::kWhole}, .hold = 5s, .min_requests = 20}, stage_.now);
  while (rollout.phase() != share::Rollout::Phase::kEnded) {
    if (rollout.must_set_rule()) set_rule(rules.with_amount(rollout.amount()).value(), wall_clock_ms());
    const share::Rule own = rule_;
    pass(rollout.must_set_rule() ? 100ms : 1s);
    // The sidecar edits the rule by itself to end the traffic share of a version whose tasks are gone. The rollout must
    // accept that change.
    if (rule_ != own) SHOAL_ASSERT(rules.follow(own, rule_));
    rollout.on_snapshot(stage_.now, look(version, rollout.amount()));
  }
  return rollout.reason() == share::Rollout::Reason::kDone;
}

// ---- HAProxy

void Cluster::send_request() {
  Task* chosen = nullptr;
  std::int64_t weights = 0;
  for (Task& task : tasks_) {
    const FakeHaproxy::Server* const server = stage_.haproxy().find("shoal", task.server);
    if (server == nullptr || !FakeHaproxy::serves(*server)) continue;
    task.credit += server->weight;
    weights += server->weight;
    if (chosen == nullptr || task.credit > chosen->credit) chosen = &task;
  }
  if (chosen != nullptr) chosen->credit -= weights;
  const bool is_good = chosen != nullptr && chosen->worker.take(stage_.now);
  for (Served* const served : {&all_, &served_[chosen == nullptr ? 0 : chosen->version]}) {
    ++served->requests;
    served->failed += is_good ? 0 : 1;
  }
}

void Cluster::amend(const std::string& line, std::string& answer) {
  const std::string requests = std::to_string(all_.requests);
  if (answer_by_number(stage_.haproxy(), line, all_.requests, answer)) return;
  answer = Worker::kStatHead;
  if (line == kShowBackends)
    answer += "shoal,BACKEND,3,0,0," + requests + ",0,0," + std::to_string(all_.failed) + ",0,,roundrobin,\n";
  for (const Task& task : tasks_) {
    if (line == kShowServers && stage_.haproxy().find("shoal", task.server) != nullptr)
      answer += task.worker.stat_row(task.server);
  }
}

void Cluster::pass(Duration time) {
  for (const Instant end = stage_.now + time; stage_.now < end;) {
    for (Task& task : tasks_) task.worker.work(stage_.now);
    for (std::int64_t ms = 0; ms < to_ms(kTick); ++ms) {
      owed_ += !setup_.has_random_arrivals ? rate_ : rng_.below(1000) < rate_ ? 1000 : 0;
    }
    for (; owed_ >= 1000; owed_ -= 1000) send_request();
    stage_.run(kTick);
    stage_.haproxy().received.clear();
    const bool has_lapsed = stage_.saw(sidecar::EventKind::kShareLapsed);
    stage_.events.clear();
    if (has_lapsed)
      set_rule(without_lapsed_share(*stage_.core, *stage_.core->shares().find("shoal")), rule_version_ + 1);
  }
}

}  // namespace shoal::test::releases
