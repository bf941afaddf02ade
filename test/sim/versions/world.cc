#include "sim/versions/world.h"

#include <algorithm>
#include <array>
#include <span>
#include <vector>

#include "share/rule_change.h"
#include "sidecar/unnamed_versions.h"
#include "sim/versions/intent.h"
#include "unit/sidecar/harness.h"

namespace shoal::test::versions {
namespace {

using sidecar::EventKind;

constexpr int kSteps = 60;
// Every task gets a new address in the same /24, so the run must end before the addresses run out.
constexpr int kHostsMax = 230;
constexpr std::size_t kTasksMax = 9;
constexpr Duration kSettlesWithin = 8s;
// With the hold, a rolled-back version waits for 10 s before it stands in.
constexpr Duration kSettlesWithHold = 15s;
constexpr Duration kPauseStep = 250ms;

sidecar::Options roomy_options() {
  sidecar::Options options = sidecar::Harness::default_options();
  options.registry.members_max = 256;
  return options;
}

class World final : sidecar::TagSource {
 public:
  World(std::uint64_t seed, Plant plant)
      : rng_(seed), plant_(plant), stage_(roomy_options()), has_hold_(seed % 2 == 0) {
    stage_.haproxy().has_hold = has_hold_;
    set_cookie();
  }

  std::string run() {
    static constexpr std::array kEvents = {&World::scale_up,      &World::scale_up,        &World::scale_down,
                                           &World::stop_version,  &World::restart_one,     &World::restart_all,
                                           &World::toggle_health, &World::toggle_drain,    &World::command,
                                           &World::command,       &World::replace_sidecar, &World::replace_haproxy,
                                           &World::wait,          &World::pause,           &World::pause};
    start_sidecar();
    for (int step = 0; step < kSteps && hosts_ < kHostsMax && breach_.empty(); ++step) {
      tasks_.empty() ? scale_up() : (this->*kEvents[rng_.below(kEvents.size())])();
      pass(has_hold_ ? kSettlesWithHold : kSettlesWithin);
      judge();
    }
    return breach_;
  }

 private:
  struct Task {
    std::string node;
    std::size_t version = 0;
    int host = 0;
    std::uint64_t announcements = 0;
    bool is_ready = true;
    bool is_drained = false;
  };

  [[nodiscard]] std::optional<std::string_view> find(const sidecar::TaskRecord& task,
                                                     std::string_view name) const override {
    return name == "version" ? task.node.view().substr(0, 2) : "";
  }

  [[nodiscard]] sidecar::Prospect prospect_of(const sidecar::TaskRecord& node, std::string_view, bool) const override {
    const bool is_shown = node.node == starting_ && plant_ != Plant::kHidesStarts;
    return is_shown ? sidecar::Prospect::kStarting : sidecar::Prospect::kNone;
  }

  // ---- tasks

  void announce(Task& task) {
    if (!has_sidecar_) return;
    announce::Announcement word = sidecar::Harness::word(1, ++task.announcements);
    if (!task.is_ready) word.state = announce::TaskState::kUnready;
    stage_.member(task.node, task.host);
    stage_.wish(task.node, task.is_drained ? announce::Wish::kDrain : announce::Wish::kNone);
    stage_.announce(task.node, word);
  }

  [[nodiscard]] std::string next_name(std::size_t version) const {
    return std::string("v").append(std::to_string(version)).append("-").append(std::to_string(hosts_ + 1));
  }

  void start(std::size_t version) {
    tasks_.push_back({next_name(version), version, hosts_ + 1});
    const int host = ++hosts_;
    note("start " + tasks_.back().node);
    stage_.host_result[host] = sidecar::ConnectResult::kConnected;
    announce(tasks_.back());
  }

  void depart(const Task& task, bool returns) {
    const announce::Departure word{.port = 8080,
                                   .timeout_seconds = 20,
                                   .generation = {1, task.announcements + 1},
                                   .returns = returns,
                                   .holds_requests = returns};
    static_cast<void>(stage_.core->registry().on_departure(stage_.now, task.node, word));
    stage_.member(task.node, task.host);
  }

  /// Stops or kills the task, and returns its version.
  std::size_t end(std::size_t index) { return end(index, rng_.one_in(2)); }
  std::size_t end(std::size_t index, bool crashes) {
    const Task task = tasks_[index];
    tasks_.erase(tasks_.begin() + static_cast<std::ptrdiff_t>(index));
    note((crashes ? "kill " : "stop ") + task.node);
    stage_.host_result[task.host] = sidecar::ConnectResult::kRefused;
    FakeHaproxy::Server* const server = stage_.haproxy().find("shoal", "shoal-" + task.node + "-1");
    // While no sidecar is running, HAProxy's health check detects the dead server.
    if (server != nullptr && !has_sidecar_) server->check_down = true;
    if (has_sidecar_ && !crashes) depart(task, false);
    if (has_sidecar_) stage_.member(task.node, task.host, crashes ? MemberStatus::kFailed : MemberStatus::kLeft);
    return task.version;
  }

  void scale_up() {
    const std::size_t version = rng_.below(kVersions);
    for (auto more = 1 + rng_.below(3); more > 0 && tasks_.size() < kTasksMax; --more) start(version);
  }
  void scale_down() { end(rng_.below(tasks_.size())); }
  void restart_one() { start(end(rng_.below(tasks_.size()))); }
  void stop_version() {
    const std::size_t version = rng_.below(kVersions);
    for (std::size_t i = tasks_.size(); i-- > 0;) {
      if (tasks_[i].version == version) end(i);
    }
  }

  void restart_all() {
    std::vector<std::size_t> versions;
    while (!tasks_.empty()) versions.push_back(end(rng_.below(tasks_.size())));
    rng_.shuffle(std::span(versions));
    for (const std::size_t version : versions) {
      if (has_sidecar_) pass(rng_.below(rng_.one_in(4) ? 20s : 1s));
      start(version);
    }
  }

  /// Renews, restarts or kills the only task that serves, and checks who gets the requests until it is back.
  void pause() {
    const Counts before = count();
    if (const std::size_t fallback = intent_.only_fallback(before); fallback < kVersions)
      return fail_in_pause_of(fallback);
    const auto serves = [this](const Task& task) { return server_serves(task); };
    if (std::count_if(tasks_.begin(), tasks_.end(), serves) != 1) return;
    const auto index = static_cast<std::size_t>(std::find_if(tasks_.begin(), tasks_.end(), serves) - tasks_.begin());
    const std::size_t version = tasks_[index].version;
    if (!intent_.is_only_choice(version, before)) return;
    const bool renews = rng_.one_in(3);
    const bool crashes = !renews && rng_.one_in(3);
    if (renews) {
      note("renew " + tasks_[index].node);
      depart(tasks_[index], true);
      ++tasks_[index].announcements;
    } else {
      end(index, crashes);
      if (!crashes) pass(rng_.below(2s));
      begin_start(version);
    }
    watch_pause(version, has_hold_ && !crashes);
    renews ? announce(tasks_[index]) : start(version);
  }

  /// Restarts the only task of the version that served last, and kills the chosen version meanwhile.
  void fail_in_pause_of(std::size_t version) {
    const auto is_its = [version](const Task& task) { return task.version == version; };
    end(static_cast<std::size_t>(std::find_if(tasks_.begin(), tasks_.end(), is_its) - tasks_.begin()), false);
    begin_start(version);
    pass(rng_.below(2s));
    for (std::size_t i = tasks_.size(); i-- > 0;) {
      if (intent_.is_chosen(tasks_[i].version)) end(i, true);
    }
    watch_pause(version, has_hold_);
    start(version);
  }

  void begin_start(std::size_t version) {
    starting_ = next_name(version);
    stage_.member(starting_, hosts_ + 1);
    sidecar::GossipPeer& peer = stage_.core->registry()[stage_.core->registry().find(starting_)].peer;
    peer.is_task = true;
    peer.alive_since = stage_.now;
  }

  void watch_pause(std::size_t version, bool may_wait) {
    const Duration length = rng_.below(40s);
    for (Duration waited = kPauseStep; waited < length; waited += kPauseStep) {
      pass(kPauseStep);
      report(intent_.judge_pause(version, count(), waited, may_wait));
    }
    starting_.clear();
  }

  void toggle_health() {
    Task& task = tasks_[rng_.below(tasks_.size())];
    task.is_ready = !task.is_ready;
    note((task.is_ready ? "heal " : "fail ") + task.node);
    announce(task);
  }

  void toggle_drain() {
    Task& task = tasks_[rng_.below(tasks_.size())];
    task.is_drained = !task.is_drained;
    note((task.is_drained ? "drain " : "ready ") + task.node);
    announce(task);
  }

  // ---- the operator

  void command() {
    static constexpr std::array<std::uint16_t, 5> kAmounts = {0, 0, 1000, share::kWhole, share::kWhole};
    const std::size_t version = rng_.below(kVersions);
    share::Rule change;
    change.shares.push_back(share_of(version, kAmounts[rng_.below(kAmounts.size())]));
    change.moves_clients = rng_.one_in(3);
    share::RuleFacts facts;
    if (in_force() != nullptr) facts.previous = previous_version(*stage_.core, *in_force());
    share::Rule rule = intent_.rule();
    // If the change is rejected, the operator clears the rule instead.
    if (!apply_change(rule, change, facts).empty()) rule = {};
    note("share " + to_text(rule));
    intent_.on_command(rule, count());
    set_rule({++rule_version_, true});
  }

  void set_rule(const sidecar::RuleSource& source) {
    stage_.change_shares("shoal",
                         [&](sidecar::ShareRules& rules) { return rules.set_rule("shoal", intent_.rule(), source); });
  }
  [[nodiscard]] const sidecar::BackendRule* in_force() const { return stage_.core->shares().find("shoal"); }

  // ---- the sidecar and HAProxy

  void start_sidecar() {
    std::optional<share::RuleMemory> memory = in_force() == nullptr ? std::nullopt : in_force()->memory();
    if (memory && plant_ == Plant::kForgetsVersions) memory->seen.clear();
    if (memory && plant_ == Plant::kForgetsRollbacks) memory->rolled_back = 0;
    if (memory && plant_ == Plant::kForgetsStandIns) memory->stood_in.clear();
    if (memory && plant_ == Plant::kForgetsOrder) memory->previous = 0;
    stage_.start_sidecar();
    has_sidecar_ = true;
    stage_.change_shares({}, [this](sidecar::ShareRules& rules) {
      rules.set_tag_source(this);
      return false;
    });
    set_rule({rule_version_, false, memory});
    rng_.shuffle(std::span(tasks_));
    for (Task& task : tasks_) {
      stage_.run(rng_.below(50ms));
      announce(task);
    }
    stage_.cluster_ready();
  }

  void replace_sidecar() {
    note("the sidecar stops");
    has_sidecar_ = false;
    if (rng_.one_in(2)) rng_.one_in(2) ? restart_all() : scale_up();
    if (rng_.one_in(2)) replace_haproxy();
    stage_.now += rng_.one_in(2) ? 1s : 11min;
    note("the sidecar starts");
    start_sidecar();
  }

  void replace_haproxy() {
    const bool reloads = rng_.one_in(2);
    note(reloads ? "HAProxy reloads" : "HAProxy restarts");
    reloads ? stage_.haproxy().reload() : stage_.haproxy().restart();
    set_cookie();
  }

  void set_cookie() { stage_.haproxy().backend("shoal").cookie = has_hold_ ? "SRV" : ""; }

  void wait() {
    const bool is_long = rng_.one_in(20);
    note(is_long ? "11 minutes pass" : "20 s pass");
    pass(is_long ? 11min : 20s);
  }

  void pass(Duration time) {
    for (const Instant until = stage_.now + time; stage_.now < until;) {
      stage_.run(std::min<Duration>(1s, until - stage_.now));
      has_warned_ = has_warned_ || stage_.saw(EventKind::kRolledBackServes);
      const bool has_lapsed = stage_.saw(EventKind::kShareLapsed);
      stage_.events.clear();
      stage_.haproxy().received.clear();
      if (!has_lapsed) continue;
      const share::Rule rule = without_lapsed_share(*stage_.core, *in_force());
      note("the rule becomes " + to_text(rule));
      report(intent_.on_lapse(rule, count()));
      set_rule({++rule_version_, true});
      stage_.run(100ms);
    }
  }

  // ---- checks

  [[nodiscard]] const FakeHaproxy::Server* server_of(const Task& task) {
    return stage_.haproxy().find("shoal", "shoal-" + task.node + "-1");
  }
  [[nodiscard]] bool server_serves(const Task& task) {
    return server_of(task) != nullptr && FakeHaproxy::serves(*server_of(task));
  }

  [[nodiscard]] Counts count() {
    Counts counts{};
    for (const Task& task : tasks_) {
      const FakeHaproxy::Server* const server = server_of(task);
      VersionCount& own = counts[task.version];
      ++own.tasks;
      own.healthy += task.is_ready && !task.is_drained ? 1 : 0;
      own.serving += server_serves(task) ? 1 : 0;
      own.bound += server != nullptr && (server->admin & haproxy::kAdminMaintBits) == 0 ? 1 : 0;
    }
    return counts;
  }

  void judge() {
    const Counts counts = count();
    report(intent_.judge(counts));
    report(intent_.judge_stand_ins(counts, has_hold_));
    has_warned_ = intent_.rolled_back_serves(counts) && (has_warned_ || stage_.saw(EventKind::kRolledBackServes));
    if (intent_.rolled_back_serves(counts) && !has_warned_) report("a rolled-back version serves without a warning");
  }

  void note(const std::string& step) { story_.append(step).append("; "); }
  void report(const std::string& breach) {
    if (breach.empty() || !breach_.empty()) return;
    breach_ = breach + " under `" + to_text(intent_.rule()) + "`; tasks/healthy/serving/bound:";
    for (const VersionCount& each : count()) {
      breach_.append(" ").append(std::to_string(each.tasks));
      for (const std::uint32_t number : {each.healthy, each.serving, each.bound})
        breach_.append("/").append(std::to_string(number));
    }
    breach_.append("\n").append(story_);
  }

  Rng rng_;
  const Plant plant_;
  sidecar::Harness stage_;
  const bool has_hold_;  // True if HAProxy has the hold, and also binds clients by a cookie.
  Intent intent_;
  std::string starting_;  // Names the task that has joined the cluster and is starting its worker, if any.
  std::vector<Task> tasks_;
  int hosts_ = 0;
  std::uint64_t rule_version_ = 0;
  bool has_sidecar_ = false;
  // True if the sidecar has warned that a rolled-back version is getting requests. This is reset when those requests
  // stop.
  bool has_warned_ = false;
  std::string story_;
  std::string breach_;
};

}  // namespace

std::string run_versions(std::uint64_t seed, Plant plant) { return World(seed, plant).run(); }

}  // namespace shoal::test::versions
