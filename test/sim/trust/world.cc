#include "sim/trust/world.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <vector>

#include "sim/trust/proxy.h"
#include "sim/trust/rogue.h"
#include "sim/trust/task.h"

namespace shoal::test::tokens {
namespace {

constexpr int kEvents = 40;
constexpr Duration kFailureNoticedAfter = 5s;
// If gossip hides a death, a proxy asks after 45 s, gives up 35 s later, and then grants 30 s of grace.
constexpr Duration kSettlesWithin = 150s;
constexpr Duration kRestWatchedFor = 2min;
// Two peers at rest exchange a query and a response every 30 s. One more exchange may fall into the watched time.
constexpr std::size_t kPacketsOfPairAtRest = 10;
constexpr std::size_t kInputsAtOneInstantMax = 10'000;
constexpr std::int64_t kShortLifetimeSeconds = 30;

struct Service {
  std::string backend;
  std::string route;
  trust::Credential credential{};
};

trust::Credential issue(trust::Grant grant) {
  grant.encoded = announce::encoded(grant);
  return trust::credential_for(kRootSecret, grant);
}

class World {
 public:
  World(std::uint64_t seed, Plant plant, Checks checks);
  [[nodiscard]] Outcome run();

 private:
  void run_for(Duration span);
  void run_under_attack(Duration span, Duration pause_max);

  void happen();
  void renew_token(Service& service, bool expires);
  void revoke();
  void start_task(const Task* predecessor);
  [[nodiscard]] bool keeps_port(const TaskFacts& ended) const;
  void start_proxy(Machine& machine);
  void restart_proxy(Machine& machine);
  void introduce(Node& newcomer);
  void report_end(const Node& node, serf::Status status);
  void tell_the_truth();

  void check_tasks(Machine& machine);
  void check_revocations(Machine& machine);
  void check_rest();

  Stage stage_;
  std::deque<Machine> machines_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<Task*> tasks_;
  std::vector<Service> services_ = {{"web", "example.com"}, {"api", "example.com/api " + std::string(kTenantRoute)}};
  const trust::Credential rogues_ =
      issue({kRogueToken, trust::Grant::Kind::kTask, std::string(kRogueHost) + " " + std::string(kRoguePath),
             std::string(kRogueBackend)});
  Rogue rogue_{stage_, nodes_, rogues_};
  std::vector<trust::TokenId> revoked_;
  trust::TokenId last_token_ = 0;
  bool gossip_is_mute_ = false;  // True if gossip reports nothing but the rogue's lies.
};

World::World(std::uint64_t seed, Plant plant, Checks checks) : stage_(seed, plant) {
  stage_.judge.checks = checks;
  Rng& rng = stage_.rng;
  stage_.proxies = 1 + rng.below(std::uint64_t{kProxiesMax});
  const auto draw_ppm = [&rng](std::uint64_t most) { return static_cast<std::uint32_t>(rng.below(most)); };
  if (rng.one_in(2)) stage_.network.faults = {draw_ppm(300'000), draw_ppm(200'000), draw_ppm(100'000)};
  gossip_is_mute_ = rng.one_in(4);
  rogue_.claims_ports = !rng.one_in(4);
  for (Service& service : services_) renew_token(service, rng.one_in(4));
  for (std::size_t i = 0; i < stage_.proxies; ++i) {
    Machine& machine = machines_.emplace_back(stage_, i, stage_.pick(kHaproxyVersions));
    machine.has_state_file = rogue_.claims_ports;
    start_proxy(machine);
  }
  for (int i = 0; i < 4; ++i) start_task(nullptr);
}

Outcome World::run() {
  for (int i = 0; i < kEvents; ++i) {
    run_under_attack(stage_.rng.below(Duration(3s)), 300ms);
    happen();
  }
  rogue_.replays_lost_packets = false;
  run_under_attack(kSettlesWithin, 2s);
  rogue_.vanish();
  stage_.rogue_listens = false;
  stage_.network.faults = {};
  for (Machine& machine : machines_) {
    if (!stage_.judge.outcome.failure.empty()) break;
    check_revocations(machine);
    check_tasks(machine);
  }
  tell_the_truth();
  run_for(kReapAfter + 40s);
  check_rest();
  return stage_.judge.outcome;
}

// ---- time

void World::run_for(Duration span) {
  Timeline& timeline = stage_.network.timeline;
  const Instant end = stage_.now() + span;
  for (std::size_t inputs = 0; stage_.judge.outcome.failure.empty(); ++inputs) {
    Node* due = nullptr;
    Instant wake = timeline.next();
    for (const std::unique_ptr<Node>& node : nodes_) {
      const Instant deadline = node->runs() ? node->next_deadline() : kNever;
      if (deadline < wake) std::tie(wake, due) = std::pair(deadline, node.get());
    }
    if (wake > end) return timeline.pass_to(end);
    if (wake > stage_.now()) inputs = 0;
    if (inputs == kInputsAtOneInstantMax) stage_.judge.fail(kRestless, "a timer fires again and again");
    timeline.pass_to(std::max(wake, stage_.now()));
    due == nullptr ? timeline.run_next() : due->on_deadline();
  }
}

void World::run_under_attack(Duration span, Duration pause_max) {
  const Instant end = stage_.now() + span;
  while (stage_.now() < end && stage_.judge.outcome.failure.empty()) {
    rogue_.attack();
    run_for(stage_.rng.below(pause_max));
  }
}

// ---- what honest people do

void World::happen() {
  if (!stage_.judge.outcome.failure.empty()) return;
  Task& task = *stage_.pick(tasks_);
  Machine& machine = stage_.pick(machines_);
  const bool is_healthy = task.facts().is_healthy;
  switch (stage_.rng.below(std::uint64_t{12})) {
    case 0:
    case 1: return start_task(nullptr);
    case 2: return start_task(&task);
    case 3:
      if (!is_healthy) return;
      task.stop();
      if (stage_.rng.one_in(2)) stage_.network.timeline.after(8s, [this, &task] { start_task(&task); });
      return report_end(task, serf::Status::kLeft);
    case 4:
      if (!task.runs()) return;
      task.kill();
      report_end(task, serf::Status::kFailed);
      return stage_.rng.one_in(2) ? start_task(&task) : void();
    case 5: return restart_proxy(machine);
    case 6: return stage_.rng.one_in(3) ? revoke() : void();
    case 7: return machine.proxy == nullptr ? void() : machine.proxy->permit_key_change();
    case 8: return is_healthy ? task.retag() : void();
    default: return;
  }
}

void World::renew_token(Service& service, bool expires) {
  const std::int64_t now = stage_.unix_ms() / 1000;
  service.credential = issue({++last_token_, trust::Grant::Kind::kTask, service.route, service.backend, now,
                              expires ? now + kShortLifetimeSeconds : 0});
}

void World::revoke() {
  Proxy* const proxy = stage_.pick(machines_).proxy;
  if (proxy == nullptr) return;
  Service& service = stage_.pick(services_);
  const bool hits_rogue = stage_.rng.one_in(3);
  const trust::Grant grant = hits_rogue ? rogues_.grant : service.credential.grant;
  if (!hits_rogue) renew_token(service, false);
  for (TaskFacts& task : stage_.judge.tasks) task.is_healthy = task.is_healthy && task.credential.grant.id != grant.id;
  revoked_.push_back(grant.id);
  proxy->revoke(grant);
}

/// Returns true if the port of a task that has ended is free, and each proxy must still keep it for the task's service.
bool World::keeps_port(const TaskFacts& ended) const {
  const auto has_port = [&ended](const TaskFacts& task) { return task.runs && task.port == ended.port; };
  return ended.served_since[0] != kNever && ended.served_since[stage_.proxies - 1] != kNever &&
         ended.gossip.addr == rogue_host() &&
         std::find(revoked_.begin(), revoked_.end(), ended.credential.grant.id) == revoked_.end() &&
         std::none_of(stage_.judge.tasks.begin(), stage_.judge.tasks.end(), has_port);
}

/// A successor of a task that has ended takes over its name, and its gossip address if that is free. It may also be of
/// the same service and have the same port.
void World::start_task(const Task* predecessor) {
  Rng& rng = stage_.rng;
  const auto is_namesake = [&](const Task* task) { return task->runs() && task->name() == predecessor->name(); };
  if (predecessor != nullptr && std::any_of(tasks_.begin(), tasks_.end(), is_namesake)) return;
  const bool has_fixed_port = predecessor != nullptr && keeps_port(predecessor->facts());
  Service& service = has_fixed_port ? services_[predecessor->facts().backend == "web" ? 0 : 1] : stage_.pick(services_);
  // Only the first tasks get a token that expires. Later ones would rightly be refused.
  if (stage_.now() > Instant{} && service.credential.grant.expires_seconds != 0) renew_token(service, false);
  const auto number = static_cast<std::uint16_t>(tasks_.size());
  TaskFacts facts{
      "task-" + std::to_string(number),
      {rng.one_in(3) ? IpAddress::v4(10, 0, 1, 2) : rogue_host(), static_cast<std::uint16_t>(7000 + number)},
      static_cast<std::uint16_t>(8000 + number),
      static_cast<std::uint16_t>(1 + rng.below(std::uint64_t{200})),
      service.backend,
      service.route,
      service.credential,
      static_cast<std::uint64_t>(stage_.unix_ms()) + number};
  const std::optional<Endpoint> abandoned = rogue_.abandoned_address();
  if (abandoned && !stage_.network.is_bound(*abandoned)) facts.gossip = *abandoned;
  if (predecessor != nullptr) {
    facts.name = predecessor->name();
    if (!stage_.network.is_bound(predecessor->address())) facts.gossip = predecessor->address();
  }
  if (has_fixed_port) {
    facts.port = predecessor->facts().port;
    facts.gossip.addr = predecessor->address().addr;
  }
  auto task = std::make_unique<Task>(stage_, stage_.judge.tasks.emplace_back(facts));
  tasks_.push_back(task.get());
  introduce(*nodes_.emplace_back(std::move(task)));
}

void World::start_proxy(Machine& machine) {
  const std::string suffix = stage_.rng.one_in(3) ? "-" + std::to_string(nodes_.size()) : "";
  const std::string name = "proxy" + std::to_string(machine.number) + suffix;
  introduce(*nodes_.emplace_back(std::make_unique<Proxy>(stage_, machine, name)));
}

void World::restart_proxy(Machine& machine) {
  // The first tasks get time to be admitted before their token expires.
  if (machine.proxy == nullptr || stage_.now() < Instant{} + 10s) return;
  Proxy& proxy = *machine.proxy;
  const bool is_orderly = stage_.rng.one_in(2);
  is_orderly ? proxy.stop() : proxy.kill();
  report_end(proxy, is_orderly ? serf::Status::kLeft : serf::Status::kFailed);
  const Duration pause = 400ms + stage_.rng.below(Duration(stage_.rng.one_in(3) ? 15s : 1s));
  stage_.network.timeline.after(pause, [this, &machine] {
    if (machine.proxy != nullptr) return;
    // A restarted sidecar takes out the servers that are unclaimed 3 s after the last claim. A few lost datagrams can
    // delay a task for longer than that. Without a state file, only gossip tells the sidecar whom to ask.
    const bool is_lossy = stage_.network.faults.lost_ppm > 0;
    stage_.judge.excused_until[machine.number] = stage_.now() + (!machine.has_state_file ? 45s : is_lossy ? 10s : 0s);
    start_proxy(machine);
    if (stage_.rng.one_in(2)) rogue_.greet_restarted_proxy(machine.proxy->address());
  });
}

// ---- what gossip reports when the rogue does not interfere

void World::introduce(Node& newcomer) {
  if (gossip_is_mute_) return;
  const auto tell = [this](Node& listener, const Node& subject) {
    stage_.network.timeline.after(stage_.rng.below(Duration(500ms)), [&listener, &subject] {
      if (subject.runs()) listener.hear_rumour(subject.name(), {{subject.address(), as_bytes(subject.tags())}});
    });
  };
  for (const std::unique_ptr<Node>& node : nodes_) {
    if (!node->runs() || node.get() == &newcomer) continue;
    tell(*node, newcomer);
    tell(newcomer, *node);
  }
}

void World::report_end(const Node& node, serf::Status status) {
  if (gossip_is_mute_) return;
  stage_.network.timeline.after(kFailureNoticedAfter, [this, &node, status] {
    const auto is_namesake = [&node](const auto& other) { return other->runs() && other->name() == node.name(); };
    if (std::any_of(nodes_.begin(), nodes_.end(), is_namesake)) return;
    for (const std::unique_ptr<Node>& listener : nodes_) {
      listener->hear_rumour(node.name(), {{node.address(), as_bytes(node.tags()), status}});
    }
  });
}

void World::tell_the_truth() {
  for (const std::unique_ptr<Node>& listener : nodes_) {
    if (!listener->runs()) continue;
    std::set<std::string> dead;
    for (const Slot slot : listener->gossip().slots()) dead.emplace(listener->gossip()[slot].name.view());
    for (const std::unique_ptr<Node>& node : nodes_) {
      if (!node->runs()) continue;
      dead.erase(node->name());
      listener->hear_rumour(node->name(), {{node->address(), as_bytes(node->tags())}});
    }
    for (const std::string& name : dead) listener->hear_rumour(name, std::nullopt);
  }
}

// ---- the checks at the end of a phase

void World::check_tasks(Machine& machine) {
  const serf::Members& members = machine.proxy->guard().members();
  for (const TaskFacts& task : stage_.judge.tasks) {
    const std::string who = task.name + " with port " + std::to_string(task.port) + " at " + machine.proxy->name();
    const bool serves = serving_server(*machine.haproxy.live(), task) != nullptr;
    if (serves && !task.is_healthy) stage_.judge.fail(task.runs ? kRevocationFails : kStaysInRotation, who);
    if (!task.is_healthy) continue;
    if (!serves) stage_.judge.fail(kNotServed, who);
    for (const ModelServer& server : machine.haproxy.live()->find_pool(kRogueBackend)->servers) {
      if (server.serves() && server.is_at({task.gossip.addr, task.port})) stage_.judge.fail(kPortIsShared, who);
    }
    const bool has_own_tags = std::any_of(members.slots().begin(), members.slots().end(), [&](Slot slot) {
      const serf::Member& member = members[slot];
      return member.status == serf::Status::kAlive && member.endpoint() == task.gossip &&
             as_text(member.meta()) == task.tags;
    });
    if (!has_own_tags) stage_.judge.fail(kIsChanged, who);
  }
}

void World::check_revocations(Machine& machine) {
  const Proxy& proxy = *machine.proxy;
  for (const trust::TokenId id : revoked_) {
    if (!proxy.ledger().is_revoked(id))
      stage_.judge.fail(kRevocationFails, proxy.name() + " lacks " + trust::id_text(id));
  }
  for (const auto& [id, entry] : proxy.ledger().entries()) {
    const bool is_revoked = std::find(revoked_.begin(), revoked_.end(), id) != revoked_.end();
    if (entry.revoked_seconds != 0 && !is_revoked) stage_.judge.fail(kExceedsToken, "a forged revocation");
  }
  if (!proxy.ledger().is_revoked(kRogueToken)) return;
  for (const ModelServer& server : machine.haproxy.live()->find_pool(kRogueBackend)->servers) {
    if (server.serves())
      stage_.judge.fail(kRevocationFails, "the rogue's server " + server.name + " at " + proxy.name());
  }
}

void World::check_rest() {
  const std::size_t before = stage_.network.records().size();
  run_for(kRestWatchedFor);
  std::size_t pairs = 2 * (stage_.proxies - 1);
  // A refused task also repeats its announcement, about as often.
  for (const TaskFacts& task : stage_.judge.tasks) pairs += !task.runs ? 0 : stage_.proxies * (task.is_healthy ? 1 : 3);
  // If a dead member's server has a port that accepts connections, the sidecar keeps asking that member every 10 s.
  for (Machine& machine : machines_) {
    for (const ModelServer& server : machine.haproxy.live()->find_pool(kRogueBackend)->servers) {
      const auto has_port = [&server](const TaskFacts& task) { return task.runs && task.port == server.port; };
      if (std::any_of(stage_.judge.tasks.begin(), stage_.judge.tasks.end(), has_port)) pairs += 4;
    }
  }
  const std::size_t packets = stage_.network.records().size() - before;
  if (packets > pairs * kPacketsOfPairAtRest) {
    stage_.judge.fail(kRestless, std::to_string(packets) + " packets among " + std::to_string(pairs) + " pairs");
  }
}

}  // namespace

Outcome run(std::uint64_t seed, Plant plant, Checks checks) { return World(seed, plant, checks).run(); }

}  // namespace shoal::test::tokens
