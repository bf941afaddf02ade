#include "sim/drain/simulation.h"

#include <algorithm>
#include <functional>

#include "announce/announcer.h"
#include "sim/drain/checker.h"
#include "sim/drain/world.h"
#include "task/drain.h"
#include "task/supervisor.h"

namespace shoal::test::drain {
namespace {

using task::Drain;
using Effects = task::SupervisorOutbox;
using Queries = announce::AnnouncerOutbox;

constexpr std::size_t kSidecarsMax = 4;
constexpr Duration kKeyPollInterval = 100ms;

class Simulation {
 public:
  Simulation(std::uint64_t seed, Plant plant)
      : plant_(plant),
        rng_(seed),
        scenario_(Scenario::draw(rng_)),
        world_(scenario_, timeline_, rng_.fork()),
        checker_(scenario_, world_, timeline_),
        supervisor_(scenario_.supervisor, rng_.fork(), Instant{}),
        announcer_({.start_id = 1, .sidecars_max = kSidecarsMax}, rng_.fork(), Instant{}) {}

  std::string run() {
    for (std::size_t proxy = 0; proxy < scenario_.proxies.size(); ++proxy) {
      const Source source = scenario_.proxies[proxy];
      if (source == Source::kEtcd) continue;
      drive_announcer([&](Queries& out) {
        announcer_.on_sidecar(now(), std::to_string(proxy), {}, MemberStatus::kAlive, source == Source::kSidecar, out);
      });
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

  // --- what happens to the task

  void plan() {
    Instant at{3s};
    for (std::uint64_t left = rng_.below(std::uint64_t{8}); left > 0; --left) {
      timeline_.at(at, [this] { incident(); });
      at += rng_.below(Duration(rng_.one_in(2) ? 1s : rng_.one_in(4) ? 20s : 6s));
    }
    timeline_.at(at, [this] { stop(rng_.one_in(20)); });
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
    switch (rng_.below(std::uint64_t{8})) {
      case 0: return worker_exits(rng_.one_in(2) ? supervisor_.generation() : world_.workers().back().generation, 1);
      case 1:
      case 2: return fall_ill(supervisor_.generation(), duration);
      case 3: return world_.stall_etcd(duration);
      case 4:
        if (!scenario_.proxies.empty()) world_.freeze_sidecar(rng_.below(scenario_.proxies.size()), duration);
        return;
      default: return drive([&](Effects& out) { supervisor_.renew(now(), out); });
    }
  }

  [[nodiscard]] bool is_watched(std::uint32_t generation) const {
    return supervisor_.has_ready_worker() && supervisor_.generation() == generation;
  }

  void fall_ill(std::uint32_t generation, Duration duration) {
    if (!is_watched(generation) || !world_.worker(generation).healthy) return;  // Health reports changes only.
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
    if (!is_kill && rng_.one_in(20)) return;  // It ignores the stop signal.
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

  // --- the wiring

  void turn() {
    const bool has_limit = plant_ != Plant::kNoTimeLimit || supervisor_.drain_phase() == Drain::Phase::kNone;
    const Instant supervisor_due = has_limit ? supervisor_.next_deadline() : kNever;
    const Instant ports_due = plant_ == Plant::kPortsNeverChecked ? kNever : drain_.next_port_check();
    const Instant due = std::min({supervisor_due, ports_due, announcer_.next_deadline()});
    if (timeline_.next() < due) return timeline_.run_next();
    timeline_.pass_to(std::max(now(), due));
    if (due == supervisor_due) return drive([&](Effects& out) { supervisor_.on_deadline(now(), out); });
    if (due != ports_due) return drive_announcer([&](Queries& out) { announcer_.on_deadline(now(), out); });
    drain_.on_port_check(now(), plant_ == Plant::kPortsAlwaysIdle || world_.connected_until() <= now());
  }

  void drive(const std::function<void(Effects&)>& input) {
    Effects out;
    input(out);
    drain_.set_phase(now(), supervisor_.drain_phase());
    for (const task::SupervisorEffect& effect : out) carry_out(effect);
  }

  void carry_out(const task::SupervisorEffect& effect) {
    checker_.on_effect(effect);
    if (const auto* new_worker = std::get_if<task::SpawnWorker>(&effect)) {
      spawn(new_worker->generation);
    } else if (const auto* signal = std::get_if<task::SignalWorker>(&effect)) {
      signal_worker(*signal);
    } else if (std::holds_alternative<task::AnnounceReady>(effect)) {
      announce::Announcement announcement;
      announcement.port = 8080;
      drive_announcer([&](Queries& out) { announcer_.set_ready(now(), announcement, out); });
      set_key(KeyState::kReady);
    } else if (std::holds_alternative<task::SayUnready>(effect)) {
      drive_announcer([&](Queries& out) { announcer_.set_unready(now(), out); });
      set_key(KeyState::kAside);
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
    set_key(KeyState::kDeparting);
    drive_announcer([&](Queries& out) { announcer_.depart(now(), timeout, out, returns); });
    if (plant_ == Plant::kIgnoresSidecars) drain_.on_sidecars_drained(true);
  }

  void drive_announcer(const std::function<void(Queries&)>& input) {
    input(announcer_out_);
    for (const announce::AnnouncerEffect& effect : announcer_out_.effects()) {
      if (const auto* query = std::get_if<announce::SendQuery>(&effect)) {
        const std::string name(query->sidecar.view());
        world_.send_query(std::stoul(name), *query, [this, name, token = query->token](Bytes payload) {
          drive_announcer([&](Queries& out) { announcer_.on_response(now(), token, name, payload, out); });
        });
      } else if (const auto* all = std::get_if<announce::AllDrained>(&effect)) {
        if (plant_ != Plant::kLosesSidecarsResult) drain_.on_sidecars_drained(all->confirmed);
      }
    }
    announcer_out_.clear();
  }

  // The task's side of etcd: a model of app::EtcdKeys.
  enum class KeyState : std::uint8_t { kReady, kAside, kDeparting, kDrained };

  void set_key(KeyState state) {
    const bool keeps_result = plant_ == Plant::kKeepsEtcdsEarlierResult && key_was_drained_;
    key_state_ = keeps_result && state == KeyState::kDeparting ? KeyState::kDrained : state;
    world_.set_key(state == KeyState::kReady);
    if (scenario_.has_etcd) poll_key(++key_polls_);
  }

  void poll_key(std::uint64_t series) {
    if (series != key_polls_) return;
    const bool is_aside = world_.key().aside_at() <= now();
    if (key_state_ == KeyState::kDeparting && is_aside && world_.busy_until() <= now()) {
      key_state_ = KeyState::kDrained;
      key_was_drained_ = true;
    }
    if (key_state_ == KeyState::kDeparting || (key_state_ == KeyState::kAside && !is_aside)) {
      timeline_.after(kKeyPollInterval, [this, series] { poll_key(series); });
    }
  }

  [[nodiscard]] Drain::Witnesses witnesses() const {
    const Key& key = world_.key();
    const bool no_etcd = !scenario_.has_etcd;
    Drain::Witnesses it;
    it.sidecars_aside = announcer_.sidecars_accepted() == announcer_.sidecars_here();
    it.sidecar_silent = announcer_.in_flight().sidecars_silent > 0;
    it.etcd_aside = no_etcd || key.aside_at() <= now();
    it.etcd_drained = no_etcd || key_state_ == KeyState::kDrained;
    it.etcd_left = no_etcd || key.removed != kNever || key.removal_timed_out(now());

    const Drain::Phase phase = supervisor_.drain_phase();
    it.sidecars_aside |= plant_ == Plant::kStepsAsideWithoutSidecars;
    it.sidecars_aside &= plant_ != Plant::kNeverStepsAside;
    it.sidecar_silent &= plant_ != Plant::kIdlePortsOverruleSilentSidecar;
    it.etcd_aside |= plant_ == Plant::kStepsAsideWithoutEtcd;
    it.etcd_drained |= plant_ == Plant::kIgnoresEtcd;
    it.etcd_drained |= plant_ == Plant::kIdlePortsOverruleEtcd && phase == Drain::Phase::kLeaveFirst &&
                       scenario_.has(Source::kPrototype);
    it.etcd_drained |= plant_ == Plant::kPrototypeOverrulesEtcd && phase == Drain::Phase::kWithdraw &&
                       scenario_.has(Source::kPrototype);
    it.etcd_left |= plant_ == Plant::kExitsBeforeKeyIsGone;
    return it;
  }

  void settle() {
    while (const auto verdict = drain_.poll(witnesses())) {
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
  announce::Announcer announcer_;
  Queries announcer_out_{kSidecarsMax};
  KeyState key_state_ = KeyState::kAside;
  bool key_was_drained_ = false;
  std::uint64_t key_polls_ = 0;  // Only the newest series of polls goes on.
};

}  // namespace

std::string simulate(std::uint64_t seed, Plant plant) { return Simulation(seed, plant).run(); }

}  // namespace shoal::test::drain
