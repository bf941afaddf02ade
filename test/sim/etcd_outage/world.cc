#include "sim/etcd_outage/world.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "etcd/departures.h"
#include "etcd/outage.h"
#include "etcd/service_key.h"
#include "etcd/watcher.h"
#include "sim/etcd_outage/scenario.h"
#include "support/etcd_store.h"
#include "unit/sidecar/harness.h"

namespace shoal::test::etcd_outage {
namespace {

using Kind = Incident::Kind;
using sidecar::ConnectResult;
using sidecar::Harness;

constexpr std::string_view kPrefix = "/web/";
constexpr Duration kTick = 1s;  // The fake etcd checks for expired leases at least this often.
constexpr Duration kDocumentedGrace = 8s;
// Even an immediate reaction may take this long, because of retries and the commands to HAProxy.
constexpr Duration kAtOnce = 600ms;
// The sidecar tries to connect to a server for this long before it takes the server out of rotation.
constexpr Duration kConnectTimeout = 1s;
// A watch cannot always detect that etcd was restored from a snapshot. The watcher still catches up, because it rereads
// all keys within 30 s of reconnecting. A backoff can add 15 s.
constexpr Duration kRestoreNoticed = 45s;

/// Link models one client's connection to etcd.
struct Link {
  explicit Link(EtcdStore& store) : calls(store) {}

  /// Processes the client's pending calls. `incident` is the outage that currently affects this client, or null.
  void run(Instant now, const Incident* incident) {
    const auto is = [incident](Kind kind) { return incident != nullptr && incident->kind == kind; };
    calls.connect(now >= reconnects_at && !is(Kind::kDown) && !is(Kind::kRestored) && !is(Kind::kSidecarCutOff));
    calls.freeze(is(Kind::kFrozen));
    calls.lose_quorum(is(Kind::kNoQuorum) || is(Kind::kLeasesExpire));
    calls.run(now);
  }
  [[nodiscard]] Instant next_deadline(Instant now) const {
    return earlier(calls.next_deadline(), reconnects_at > now ? reconnects_at : kNever);
  }

  EtcdCalls calls;
  Instant reconnects_at{};
};

/// Source connects the sidecar's etcd components to sidecar::Core, as app::EtcdSource does.
class Source {
 public:
  Source(Harness& proxy, EtcdStore& store, Rng rng, Plant plant)
      : link(store),
        proxy_(proxy),
        plant_(plant),
        watcher_({.prefix = std::string(kPrefix)}, link.calls, rng, proxy.now),
        outage_(kPrefix, link.calls, proxy.now),
        departures_(link.calls, 8, rng.fork()) {
    watcher_.start(proxy.now);
  }

  void remember(const sidecar::LastServer& server) {
    proxy_.remember(server);
    facts_.remember(server.node, {server.addr, server.word.port});
  }
  void turn(Instant now, const Incident* incident) {
    watcher_.on_deadline(now);
    if (plant_ != Plant::kNoProbe) outage_.on_deadline(now);
    departures_.on_deadline(now);
    link.run(now, incident);
    const bool has_stale_copy = watcher_.has_stale_copy() && plant_ != Plant::kOldCopyIsCurrent;
    const bool resumed =
        outage_.on_watcher(now, watcher_.is_current(), has_stale_copy) == etcd::Outage::Event::kWatchResumed;
    if (resumed && outage_.awaits_keys() && plant_ != Plant::kNoSecondRead) watcher_.read_again(now);
    outage_.extend(now, [this](std::string_view node, const etcd::Outage::Tolerated& tolerated) {
      if (plant_ == Plant::kNoExtension) return;
      proxy_.key({announce::NodeName(node), MemberStatus::kFailed, {.place = tolerated.address}, tolerated.until});
    });
    if (!watcher_.has_read() && !watcher_.has_stale_copy()) return;
    for (etcd::Watcher::Change change; watcher_.take_change(change);) {
      const std::string_view node = facts_.node_of(change.key);
      if (change.removed && !node.empty()) departures_.add(now, node, change.lease);
      change.removed ? remove(now, change.key) : put(now, change.key, change.value);
    }
    if (watcher_.has_read() && !std::exchange(has_read_, true)) {
      facts_.doubt(plant_ == Plant::kNoGraceAtStart ? Instant{} : etcd::Outage::on_first_read(now));
      facts_.settle(now);
    }
    const auto on_reason = [this](std::string_view node, etcd::Departures::Reason reason) {
      facts_.on_deleted_on_purpose(node, reason == etcd::Departures::Reason::kLeaving);
    };
    departures_.on_answers(now, {on_reason, [](std::string_view) { return etcd::Departures::Rotation::kOut; }});
    for (sidecar::KeyFact fact; facts_.next(fact); proxy_.key(fact)) {
      const Instant until = fact.status == MemberStatus::kFailed ? fact.doubted_until : Instant{};
      outage_.on_server(now, fact.node, {fact.value.place, until});
    }
  }
  [[nodiscard]] Instant next_deadline(Instant now) const {
    const Instant of_outage = plant_ == Plant::kNoProbe ? kNever : outage_.next_deadline();
    return std::min({watcher_.next_deadline(), of_outage, departures_.next_deadline(), link.next_deadline(now)});
  }
  [[nodiscard]] bool has_watch() const { return watcher_.is_current(); }

  Link link;

 private:
  void put(Instant now, std::string_view key, std::string_view text) {
    etcd::BackendValue value;
    SHOAL_ASSERT(etcd::read_backend_value(text, value).empty());
    outage_.on_put(now, key);
    facts_.doubt(Instant{});
    facts_.put(now, key, {value.place, {}, value.weight, value.draining});
    departures_.remove(now, facts_.node_of(key));
  }
  void remove(Instant now, std::string_view key) {
    Instant until = outage_.on_removed(key);
    if (plant_ == Plant::kNoGrace) until = {};
    if (plant_ == Plant::kGraceForAll) until = now + etcd::Outage::kGrace;
    if (plant_ == Plant::kGraceTooLong && until > now) until += etcd::Outage::kGrace;
    facts_.doubt(until);
    facts_.remove(now, key);
  }

  Harness& proxy_;
  Plant plant_;
  etcd::Watcher watcher_;
  etcd::Outage outage_;
  etcd::Departures departures_;
  sidecar::KeyFacts facts_{sidecar::KeyFacts::Options{}};
  bool has_read_ = false;
};

struct Task {
  Task(const Life& its_life, int its_host, EtcdStore& store)
      : life(its_life), host(its_host), address(to_text(Harness::host(its_host)).view()), link(store) {}

  Life life;
  int host;
  std::string address;
  Link link;
  std::optional<etcd::ServiceKey> key;  // This is empty while the task is not running.
  bool was_in_rotation = false;
};

sidecar::Options sidecar_options() {
  sidecar::Options options = Harness::default_options();
  options.registry.members_max = options.registry.tombstones_max = 8;
  options.session.reply_bytes_max = 1 << 13;
  // By default the sidecar keeps a minimum share of the servers in rotation, which would hide wrong removals.
  options.policy.removal_floor = 0;
  // Poll HAProxy rarely. It never fails in this simulation, and frequent polling would dominate the run time.
  options.reconcile_interval = options.session.watch_interval = options.session.probe_interval = 1min;
  return options;
}

class World {
 public:
  World(std::uint64_t seed, Plant plant) : rng_(seed), plant_(plant), scenario_(draw_scenario(rng_)) {
    proxy_.time_outs_take_a_second = true;
    source_.emplace(proxy_, store_, rng_.fork(), plant_);
    for (const Life& life : scenario_.tasks) {
      Task& task = tasks_.emplace_back(life, static_cast<int>(tasks_.size()) + 1, store_);
      agenda_.emplace(life.starts, [this, &task] { start(task); });
      agenda_.emplace(life.ends, [this, &task] { end(task); });
    }
    for (const Incident& one : scenario_.incidents) {
      agenda_.emplace(one.begins, [this, &one] { incident_ = &one; });
      agenda_.emplace(one.ends, [this, &one] { end(one); });
      agenda_.emplace(one.snapshot_at, [this, &one] { snapshots_[one.begins] = store_; });
      agenda_.emplace(one.sidecar_restarts, [this] { restart_sidecar(); });
    }
  }

  std::string run() {
    const Instant quiet_from = scenario_.incidents.back().ends + kReconnectMax + kDocumentedGrace + kAtOnce;
    for (int steps = 0; steps < 100'000; ++steps) {
      proxy_.run(std::max(step() - now(), Duration{}));
      bool is_settled = now() > std::max(quiet_from, scenario_.last_event);
      for (Task& task : tasks_) {
        const bool in_rotation = is_in_rotation(task);
        if (const char* const wrong = check(task, in_rotation)) return failure(wrong, task.host);
        task.was_in_rotation = in_rotation;
        is_settled = is_settled && in_rotation == (task.life.ends == kNever);
      }
      if (is_settled) return {};
    }
    return failure("time stands still", 0);
  }

 private:
  [[nodiscard]] Instant now() const { return proxy_.now; }

  /// Runs everything that is due, and returns the time of the next step.
  Instant step() {
    for (; agenda_.begin()->first <= now(); agenda_.erase(agenda_.begin())) agenda_.begin()->second();
    const Incident* const of_cluster =
        incident_ != nullptr && incident_->kind != Kind::kSidecarCutOff ? incident_ : nullptr;
    if (of_cluster == nullptr) store_.pass(now());
    Instant next = earlier(now() + kTick, agenda_.begin()->first);
    for (Task& task : tasks_) {
      if (!task.key) continue;
      task.key->on_deadline(now());
      task.link.run(now(), of_cluster);
      task.key->on_answers(now());
      next = std::min({next, task.key->next_deadline(), task.link.next_deadline(now())});
      if (task.key->is_out_of_rotation(now()) && task.key->may_exit(now())) task.key.reset();
    }
    source_->turn(now(), incident_);
    return earlier(next, source_->next_deadline(now()));
  }

  void start(Task& task) {
    proxy_.host_result[task.host] = ConnectResult::kConnected;
    const std::string name = std::string(kPrefix) + "task-" + std::to_string(task.host);
    task.key.emplace(etcd::ServiceKey::Options{name, scenario_.ttl, task.life.is_json, {}, {IpAddress::v4(0, 0, 0, 0)}},
                     task.link.calls, rng_.fork(), now());
    task.key->set_ready(now(), Harness::host(task.host), 8080, 100);
  }

  void end(Task& task) {
    if (task.life.end == Life::End::kStops && task.key)
      return task.key->depart(now(), etcd::ServiceKey::Depart::kForGood);
    task.key.reset();
    proxy_.host_result[task.host] =
        task.life.end == Life::End::kIsKilled ? ConnectResult::kRefused : ConnectResult::kTimedOut;
  }

  void end(const Incident& incident) {
    incident_ = nullptr;
    if (incident.kind == Kind::kRestored) store_ = snapshots_[incident.begins];
    if (incident.kind == Kind::kLeasesExpire) store_.pass(now() + 1h);
    if (incident.kind != Kind::kFrozen && incident.kind != Kind::kSidecarCutOff) store_.renew(now());
    // Clients reconnect later after a longer outage, because their backoff grows with each attempt. It grows more
    // slowly while etcd is frozen, since each attempt then takes seconds.
    const Duration back_off =
        std::min(kReconnectMax, (incident.ends - incident.begins) / (incident.kind == Kind::kFrozen ? 5 : 1));
    if (source_ && !source_->has_watch()) source_->link.reconnects_at = now() + rng_.below(back_off);
    if (incident.kind == Kind::kSidecarCutOff) return;
    for (Task& task : tasks_) task.link.reconnects_at = now() + rng_.below(back_off);
  }

  void restart_sidecar() {
    std::vector<sidecar::LastServer> state_file;
    proxy_.core->each_wanted([&](const sidecar::LastServer& server) { state_file.push_back(server); });
    proxy_.start_sidecar();
    Source& source = source_.emplace(proxy_, store_, rng_.fork(), plant_);
    for (const sidecar::LastServer& server : state_file) source.remember(server);
  }

  // ---- checkers

  [[nodiscard]] bool is_in_rotation(const Task& task) {
    const auto& servers = proxy_.haproxy().backend("shoal").servers;
    return std::any_of(servers.begin(), servers.end(), [&](const FakeHaproxy::Server& server) {
      return server.addr == task.address && FakeHaproxy::serves(server);
    });
  }

  /// Returns true if an etcd outage is in progress, or ended so recently that the sidecar may not yet know this task's
  /// real state.
  [[nodiscard]] bool is_excused(const Life& life) const {
    return std::any_of(scenario_.incidents.begin(), scenario_.incidents.end(), [&](const Incident& one) {
      const Instant recovered =
          one.ends + kReconnectMax + kAtOnce + (one.kind == Kind::kRestored ? kRestoreNoticed : 0s);
      // Wait for the later of two timeouts. The sidecar's grace period for missing keys starts when it reconnects. A
      // dead task's lease restarts when the outage ends.
      const Instant over = std::max(recovered + kDocumentedGrace, one.ends + scenario_.ttl + kTick) + kConnectTimeout;
      return now() >= one.begins && now() <= over && life.starts <= recovered;
    });
  }

  /// Returns an error message if the task's server is wrongly in or out of rotation, or else null.
  [[nodiscard]] const char* check(const Task& task, bool in_rotation) const {
    const Life& life = task.life;
    if (now() < life.ends) {
      if (in_rotation) return nullptr;
      if (task.was_in_rotation) return "a living task's server was removed";
      return now() > life.starts + kAtOnce && !is_excused(life) ? "a living task has no server" : nullptr;
    }
    const Duration noticed = life.end == Life::End::kStops ? 0s : scenario_.ttl + kTick + kConnectTimeout;
    const bool is_late = in_rotation && now() > life.ends + noticed + kAtOnce && !is_excused(life);
    return is_late ? "an ended task's server stayed" : nullptr;
  }

  [[nodiscard]] std::string failure(const std::string& what, int host) const {
    return what + ": task " + std::to_string(host) + " at " + to_text(now()) + " ms\n" + to_text(scenario_);
  }

  Rng rng_;
  Plant plant_;
  Scenario scenario_;
  // The agenda is never empty, because the first task's end is scheduled at kNever.
  std::multimap<Instant, std::function<void()>> agenda_;
  EtcdStore store_;
  // Each snapshot is keyed by the start time of the incident that restores it.
  std::map<Instant, EtcdStore> snapshots_;
  const Incident* incident_ = nullptr;
  std::deque<Task> tasks_;
  Harness proxy_{sidecar_options()};
  std::optional<Source> source_;
};

}  // namespace

std::string run(std::uint64_t seed, Plant plant) { return World(seed, plant).run(); }

}  // namespace shoal::test::etcd_outage
