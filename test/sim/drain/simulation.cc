#include "sim/drain/simulation.h"

#include <algorithm>
#include <functional>

#include "announce/announcer_set.h"
#include "sim/drain/checker.h"
#include "sim/drain/world.h"
#include "task/drain.h"
#include "task/supervisor.h"

namespace shoal::test::drain {
namespace {

using task::Drain;
using Effects = task::SupervisorOutbox;
using task::Evidence;

constexpr Duration kKeyPollInterval = 100ms;

std::vector<announce::AnnouncerSet::Target> targets_of(const Scenario& scenario) {
  std::vector<announce::AnnouncerSet::Target> targets{{0, "first"}};
  if (scenario.has_two_backends) targets.push_back({0, "second"});
  return targets;
}

class Simulation {
 public:
  Simulation(std::uint64_t seed, Plant plant)
      : plant_(plant),
        rng_(seed),
        scenario_(Scenario::draw(rng_)),
        world_(scenario_, timeline_, rng_.fork()),
        checker_(scenario_, world_, timeline_),
        supervisor_(scenario_.supervisor, rng_.fork(), Instant{}),
        announcer_(targets_of(scenario_), 1, rng_.fork(), Instant{}) {}

  std::string run() {
    for (const Proxy& proxy : world_.proxies()) {
      if (proxy.source != Source::kEtcd && proxy.backend == 0) on_sidecar(proxy.host, MemberStatus::kAlive);
    }
    drive([&](Effects& out) { supervisor_.start(now(), out); });
    plan();
    while (supervisor_.state() != task::Supervisor::State::kDone && checker_.failure().empty()) {
      turn();
      settle();
    }
    return checker_.failure();
  }

 private:
  [[nodiscard]] Instant now() const { return timeline_.now(); }

  // --- random events and faults

  void plan() {
    Instant at{3s};
    for (std::uint64_t left = rng_.below(std::uint64_t{8}); left > 0; --left) {
      timeline_.at(at, [this] { incident(); });
      at += rng_.below(Duration(rng_.one_in(2) ? 1s : rng_.one_in(4) ? 20s : 6s));
    }
    timeline_.at(at, [this] { stop(rng_.one_in(20)); });
    // Disturb a sidecar just before the stop, so that it may restart during the drain.
    if (scenario_.has_dead_sidecars && rng_.one_in(2)) {
      timeline_.at(at - 2s, [this] { proxy_incident(2s + rng_.below(Duration(8s))); });
    }
    if (rng_.one_in(3)) timeline_.at(at + rng_.below(Duration(4s)), [this] { incident(); });
    if (rng_.one_in(10)) timeline_.at(at + rng_.below(Duration(4s)), [this] { stop(false); });
  }

  void stop(bool fast) {
    checker_.on_stop_signal(fast);
    if (plant_ == Plant::kStopSignalsNewGenerationAtOnce && supervisor_.has_ready_worker() &&
        world_.workers().back().generation != supervisor_.generation()) {
      carry_out(task::SignalWorker{world_.workers().back().generation, task::kSigTerm});
    }
    drive([&](Effects& out) { supervisor_.on_stop_signal(now(), fast, out); });
  }

  void incident() {
    const Duration duration = rng_.below(Duration(rng_.one_in(4) ? 40s : 8s));
    if (scenario_.has_dead_sidecars && rng_.one_in(2)) return proxy_incident(duration);
    switch (rng_.below(std::uint64_t{8})) {
      case 0: return worker_exits(rng_.one_in(2) ? supervisor_.generation() : world_.workers().back().generation, 1);
      case 1:
      case 2: return fall_ill(supervisor_.generation(), duration);
      case 3: return world_.stall_etcd(duration);
      case 4:
        if (!scenario_.proxies.empty()) world_.freeze_sidecar(any_host(), duration);
        return;
      default: return drive([&](Effects& out) { supervisor_.renew(now(), out); });
    }
  }

  [[nodiscard]] std::size_t any_host() { return world_.proxies()[rng_.below(world_.proxies().size())].host; }

  /// Randomly reloads an HAProxy, kills its sidecar, or does both. HAProxy keeps serving without the sidecar, which
  /// either restarts within `duration` or stays dead.
  void proxy_incident(Duration duration) {
    if (scenario_.proxies.empty()) return;
    const std::size_t host = any_host();
    if (rng_.one_in(2)) world_.reload(host);
    const Proxy& proxy = world_.proxies()[host];
    if (proxy.source != Source::kSidecar || proxy.is_dead || rng_.one_in(4)) return;
    world_.kill_sidecar(host);
    const auto gossip_says = [&](Duration after, MemberStatus status) {
      timeline_.after(after, [this, host, status, starts = proxy.sidecar_starts] {
        if (world_.proxies()[host].sidecar_starts == starts) on_sidecar(host, status);
      });
    };
    const bool leaves = rng_.one_in(3);
    const Duration noticed = rng_.below(Duration(leaves ? 500ms : 8s));
    gossip_says(noticed, leaves ? MemberStatus::kLeft : MemberStatus::kFailed);
    if (rng_.one_in(2)) gossip_says(noticed + 1ms + rng_.below(Duration(5s)), MemberStatus::kReaped);
    if (rng_.one_in(3)) return;
    timeline_.after(rng_.one_in(2) ? duration / 20 : duration, [this, host] {
      world_.start_sidecar(host);
      on_sidecar(host, MemberStatus::kAlive);
    });
  }

  void on_sidecar(std::size_t host, MemberStatus status) {
    const bool is_shoal = world_.proxies()[host].source == Source::kSidecar;
    send(announcer_.on_sidecar(now(), std::to_string(host), world_.endpoint_of(host), status, is_shoal));
  }

  [[nodiscard]] bool is_watched(std::uint32_t generation) const {
    return supervisor_.has_ready_worker() && supervisor_.generation() == generation;
  }

  void fall_ill(std::uint32_t generation, Duration duration) {
    // The health check reports only changes, so skip a worker that is already unhealthy.
    if (!is_watched(generation) || !world_.worker(generation).healthy) return;
    world_.worker(generation).healthy = false;
    if (scenario_.restarts_unhealthy) {
      checker_.on_restart_wanted(generation);
      return drive([&](Effects& out) { supervisor_.restart_worker(now(), out); });
    }
    drive([&](Effects& out) { supervisor_.on_unhealthy(now(), out); });
    timeline_.after(duration, [this, generation] {
      if (!is_watched(generation)) return;
      world_.worker(generation).healthy = true;
      drive([&](Effects& out) { supervisor_.on_healthy(now(), out); });
    });
  }

  // --- the worker's processes

  void spawn(std::uint32_t generation) {
    world_.add_worker(generation);
    timeline_.after({}, [this, generation] {
      drive([&](Effects& out) { supervisor_.on_worker_started(now(), generation, out); });
    });
    const Duration accepts = 1ms + rng_.below(Duration(1500ms));
    timeline_.after(accepts, [this, generation] { world_.worker(generation).accepts = true; });
    timeline_.after(rng_.one_in(2) ? accepts : accepts + rng_.below(Duration(1500ms)), [this, generation] {
      if (!world_.worker(generation).in_service()) return;
      if (generation > 1 && rng_.one_in(10)) return worker_exits(generation, 1);
      world_.worker(generation).ready = true;
      checker_.on_worker_ready(generation);
      drive([&](Effects& out) { supervisor_.on_worker_ready(now(), generation, out); });
    });
  }

  void signal_worker(const task::SignalWorker& signal) {
    world_.worker(signal.generation).signalled = true;
    const bool is_kill = signal.signal == task::kSigKill;
    if (!is_kill && rng_.one_in(20)) return;  // One worker in 20 ignores the stop signal.
    timeline_.after(is_kill ? 1ms : 1ms + rng_.below(Duration(1500ms)),
                    [this, generation = signal.generation] { worker_exits(generation, 0); });
  }

  void worker_exits(std::uint32_t generation, std::int32_t status) {
    if (!world_.worker(generation).alive) return;
    checker_.on_worker_exit(generation);
    world_.end_worker(generation);
    drive([&](Effects& out) { supervisor_.on_worker_exit(now(), generation, {false, status}, out); });
    drive([&](Effects& out) { supervisor_.on_worker_gone(now(), generation, out); });
  }

  // --- the event loop, which connects the components under test

  void turn() {
    const bool has_limit = plant_ != Plant::kNoTimeLimit || supervisor_.drain_phase() == Drain::Phase::kNone;
    const Instant supervisor_due = has_limit ? supervisor_.next_deadline() : kNever;
    const Instant ports_due = plant_ == Plant::kPortsNeverChecked ? kNever : drain_.next_port_check();
    const Instant due = std::min({supervisor_due, ports_due, announcer_.next_deadline()});
    if (timeline_.next() < due) return timeline_.run_next();
    timeline_.pass_to(std::max(now(), due));
    if (due == supervisor_due) return drive([&](Effects& out) { supervisor_.on_deadline(now(), out); });
    if (due != ports_due) return send(announcer_.on_deadline(now()));
    drain_.on_port_check(now(), plant_ == Plant::kPortsAlwaysIdle ? Drain::Traffic{} : count_requests());
  }

  // Counts the requests in flight on the worker's connections, as app::TaskDrain and app::WorkerRequests do.
  Drain::Traffic count_requests() {
    const Drain::Criteria criteria = drain_.criteria(now());
    Drain::Traffic traffic;
    for (Connection& connection : world_.connections()) {
      traffic.has_connection = true;
      task::Conversation it = connection.conversation(now());
      it.is_multiplexed = scenario_.is_multiplexed && plant_ != Plant::kIgnoresMultiplexing;
      if (task::is_waiting(it)) connection.seen_waiting = now();
      if (connection.generation == supervisor_.successor()) continue;
      const IpAddress peer = world_.endpoint_of(world_.proxies()[connection.proxy].host).addr;
      const bool is_covered = announcer_.history().covers(peer) || plant_ == Plant::kTrustsEveryPeer;
      Evidence evidence = is_covered ? criteria.from_live_sidecars : criteria.from_others;
      if (plant_ == Plant::kCountsIdleConnections) evidence = Evidence::kOpen;
      if (!task::counts_as_request(it, evidence)) continue;
      ++traffic.requests;
      traffic.has_fresh_request |= task::is_fresh(it);
      traffic.has_long_request |= task::is_long(it, evidence) && plant_ != Plant::kAllRequestsAreShort;
    }
    return traffic;
  }

  void update_block() {
    if (drain_.blocks_connections() && !scenario_.can_block) drain_.on_block_failed();
    world_.set_blocked(drain_.blocks_connections() && plant_ != Plant::kNeverBlocks);
  }

  void drive(const std::function<void(Effects&)>& input) {
    Effects out;
    input(out);
    drain_.set_phase(now(), supervisor_.drain_phase());
    for (const task::SupervisorEffect& effect : out) carry_out(effect);
    update_block();
  }

  void carry_out(const task::SupervisorEffect& effect) {
    const auto* const note = std::get_if<task::Note>(&effect);
    if (plant_ == Plant::kCutsSilently && note != nullptr && note->kind == task::Note::Kind::kDrainCutShort) return;
    checker_.on_effect(effect);
    if (const auto* new_worker = std::get_if<task::SpawnWorker>(&effect)) {
      spawn(new_worker->generation);
    } else if (const auto* signal = std::get_if<task::SignalWorker>(&effect)) {
      signal_worker(*signal);
    } else if (std::holds_alternative<task::AnnounceReady>(effect)) {
      send(announcer_.set_ready(now(), 0, 8080, 100));
      set_key(true);
    } else if (std::holds_alternative<task::SayUnready>(effect)) {
      send(announcer_.set_unready(now(), {}));
      set_key(false);
    } else if (const auto* withdraw = std::get_if<task::Withdraw>(&effect)) {
      depart(withdraw->timeout, true);
    } else if (const auto* for_good = std::get_if<task::Depart>(&effect)) {
      depart(for_good->timeout, false);
    } else if (std::holds_alternative<task::StartLeave>(effect)) {
      world_.gossip_leave();
      timeline_.after(rng_.below(Duration(2500ms)), [this] {
        checker_.on_gossip_left();
        drain_.on_gossip_left();
      });
    }
  }

  void depart(Duration timeout, bool returns) {
    set_key(false);
    send(announcer_.depart(now(), timeout, returns));
    if (plant_ == Plant::kIgnoresSidecars) drain_.on_sidecars_drained(true);
  }

  void send(announce::AnnouncerSet::Effects effects) {
    for (const announce::AnnouncerSet::Effect& effect : effects) {
      const auto* const query = std::get_if<announce::SendQuery>(&effect.what);
      if (query == nullptr) continue;
      const std::string name(query->sidecar.view());
      world_.send_query(std::stoul(name), *query, [this, name, token = query->token](Bytes payload) {
        send(announcer_.on_response(now(), token, name, payload));
      });
    }
  }

  // Writes or deletes the task's key in etcd, as app::EtcdKeys does.
  void set_key(bool wanted) {
    world_.set_key(wanted);
    if (scenario_.has_etcd) poll_key(++key_polls_);
  }

  void poll_key(std::uint64_t series) {
    if (series != key_polls_ || world_.key().wanted) return;
    key_was_aside_ = key_was_aside_ || (series > 1 && world_.key().aside_at() <= now());
    if (world_.key().aside_at() > now()) timeline_.after(kKeyPollInterval, [this, series] { poll_key(series); });
  }

  [[nodiscard]] Drain::Witnesses witnesses() const {
    const Key& key = world_.key();
    const bool no_etcd = !scenario_.has_etcd;
    Drain::Witnesses it;
    it.sidecar_lost = announcer_.history().has_lost() && plant_ != Plant::kForgetsDeadSidecars;
    it.sidecar_unsure = announcer_.history().is_unsure() && plant_ != Plant::kTrustsRestartedSidecar;
    it.sidecars_aside = announcer_.is_accepted_everywhere() && !(it.sidecar_lost && announcer_.sidecars_here() == 0);
    it.sidecar_awaited = announcer_.drain() == announce::Announcer::Drain::kWaiting;
    it.sidecar_silent = announcer_.in_flight().sidecars_silent > 0;
    it.uses_etcd = scenario_.has_etcd;
    it.etcd_aside = no_etcd || key.aside_at() <= now();
    it.etcd_left = no_etcd || key.removed != kNever || key.removal_timed_out(now());

    const Drain::Phase phase = supervisor_.drain_phase();
    const bool steps_aside = phase == Drain::Phase::kStepAside || phase == Drain::Phase::kInRotation;
    it.sidecars_aside |= plant_ == Plant::kStepsAsideWithoutSidecars;
    it.sidecars_aside &= plant_ != Plant::kNeverStepsAside;
    it.sidecar_awaited &= plant_ != Plant::kTrustsReturnedSidecar && plant_ != Plant::kIgnoresSidecars &&
                          plant_ != Plant::kIdlePortsOverruleSilentSidecar;
    it.sidecar_silent &= plant_ != Plant::kIdlePortsOverruleSilentSidecar;
    it.etcd_aside |= plant_ == (steps_aside ? Plant::kStepsAsideWithoutEtcd : Plant::kIgnoresEtcd);
    it.etcd_aside |= plant_ == Plant::kKeepsEtcdsEarlierResult && key_was_aside_ && !steps_aside;
    it.etcd_aside |= plant_ == Plant::kIdlePortsOverruleEtcd && phase == Drain::Phase::kLeaveFirst &&
                     scenario_.has(Source::kPrototype);
    it.etcd_aside |= plant_ == Plant::kPrototypeOverrulesEtcd && phase == Drain::Phase::kWithdraw &&
                     scenario_.has(Source::kPrototype);
    it.etcd_left |= plant_ == Plant::kExitsBeforeKeyIsGone;
    return it;
  }

  void settle() {
    for (;;) {
      const std::optional<bool> confirmed = announcer_.take_drained();
      if (confirmed && plant_ != Plant::kLosesSidecarsResult) drain_.on_sidecars_drained(*confirmed);
      const auto verdict = drain_.poll(now(), witnesses());
      update_block();
      if (!verdict) return;
      drive([&](Effects& out) { supervisor_.on_verdict(now(), *verdict, out); });
    }
  }

  const Plant plant_;
  Rng rng_;
  const Scenario scenario_;
  Timeline timeline_;
  World world_;
  Checker checker_;
  task::Supervisor supervisor_;
  Drain drain_;
  announce::AnnouncerSet announcer_;
  bool key_was_aside_ = false;
  std::uint64_t key_polls_ = 0;  // Identifies the current poll_key() loop. A loop with an older number stops.
};

}  // namespace

std::string simulate(std::uint64_t seed, Plant plant) { return Simulation(seed, plant).run(); }

}  // namespace shoal::test::drain
