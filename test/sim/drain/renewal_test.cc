// Tests renewals, in which a task replaces its worker with a new process on request. The real Renewer and Supervisor
// run on virtual time. New workers can fail at any step, and HAProxy may switch to a new worker's port late or never.
// SIGHUPs, crashes and a stop request arrive at random times.
#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "sim/timeline.h"
#include "support/seed_range.h"
#include "task/renewer.h"

namespace shoal::test::renewals {
namespace {

using task::RenewalWay;
using task::Renewer;
using Out = task::SupervisorOutbox;

enum class Flaw : std::uint8_t {
  kNone,
  kMissing,
  kNeverReady,
  kDiesEarly,
  kUnhealthy,
  kFailsRequests,
  kUnreachable,
  kCount
};
/// A Defect is a deliberately injected bug that the simulation must detect.
enum class Defect : std::uint8_t { kNone, kIgnoresMove, kIgnoresRequests, kIgnoresHealth, kIgnoresErrors };

class Renewals {
 public:
  Renewals(std::uint64_t seed, Defect defect)
      : defect_(defect),
        rng_(seed),
        way_(static_cast<RenewalWay>(rng_.below(std::uint64_t{3}))),
        has_incidents_(rng_.one_in(2)),
        probation_(rng_.one_in(3) ? 0s : 10s),
        supervisor_({.ready_timeout = 5s, .restart = static_cast<task::Restart>(rng_.below(std::uint64_t{3}))},
                    rng_.fork(), Instant{}) {}

  /// Runs the simulation. Returns the first failure, or an empty string on success.
  std::string run() {
    drive([&](Out& out) { supervisor_.start(now(), out); });
    Instant at{3s};
    for (int i = 0; i < 6; ++i, at += rng_.below(Duration(15s))) timeline_.at(at, [this] { incident(); });
    stop_at_ = at + (rng_.one_in(4) ? 130s : 0s);
    timeline_.at(stop_at_, [this] { drive([&](Out& out) { supervisor_.request_stop(now(), out); }); });
    poll();
    while (supervisor_.state() != task::Supervisor::State::kDone && failure_.empty()) timeline_.run_next();
    expect(asked_at_.empty(), "a request has no outcome");
    return failure_;
  }

 private:
  struct Process {
    Flaw flaw = Flaw::kNone;
    bool is_alive = true;
    bool has_own_port = false;
    Instant busy_until{};
  };

  [[nodiscard]] Instant now() const { return timeline_.now(); }
  void expect(bool holds, const char* breach) {
    if (!holds && failure_.empty()) failure_ = breach;
  }

  void incident() {
    switch (has_incidents_ ? rng_.below(std::uint64_t{9}) : 8) {
      case 0: return end(supervisor_.generation());
      case 1: return end(supervisor_.former());
      case 2: return drive([&](Out& out) { supervisor_.restart_worker(now(), out); });
      case 3:
        return drive([&](Out& out) {
          if (!renewer_.on_unhealthy(now(), out)) supervisor_.on_unhealthy(now(), out);
        });
      case 4: return drive([&](Out& out) { way_ == RenewalWay::kStopFirst ? void() : supervisor_.renew(now(), out); });
      case 5: return drive([&](Out& out) { renewer_.undo(now(), renewer_.current_ticket(), out); });
      default:
        if (!supervisor_.is_stopping()) asked_at_.try_emplace(renewer_.request(), now());
    }
  }

  void poll() {
    timeline_.after(200ms, [this] { poll(); });
    drive([&](Out& out) { supervisor_.on_deadline(now(), out); });
    drive([&](Out& out) { renewer_.step(now(), facts(), out); });
    const bool drains = supervisor_.drain_ends_at() != kNever;
    if (drains && rng_.one_in(20))
      drive([&](Out& out) { supervisor_.on_verdict(now(), task::Drain::Outcome::kDrained, out); });
    for (const auto& [ticket, at] : asked_at_) expect(now() - at < 120s, "a request has no outcome");
    expect(now() < stop_at_ + 29s, "the stop outlasts its budget");
    expect(has_incidents_ || now() >= stop_at_ || !supervisor_.is_stopping(), "a renewal ends the task");
  }

  Renewer::Facts facts() {
    const bool is_sick = workers_[renewer_.on_trial()].flaw == Flaw::kUnhealthy && defect_ != Defect::kIgnoresHealth;
    const bool has_moved = target_ == announced_ || defect_ == Defect::kIgnoresMove;
    const bool is_idle = now() >= workers_[supervisor_.former()].busy_until || defect_ == Defect::kIgnoresRequests;
    return {.way = way_,
            .health = is_sick ? Renewer::Check::kFailed : Renewer::Check::kPassed,
            .move = has_moved ? Renewer::Check::kPassed : Renewer::Check::kPending,
            .is_former_port_idle = has_moved && is_idle,
            .holds_requests = rng_.one_in(4),
            .fails_requests =
                workers_[renewer_.is_exposed() ? renewer_.current_ticket() : 0].flaw == Flaw::kFailsRequests &&
                defect_ != Defect::kIgnoresErrors && rng_.one_in(2)};
  }

  void drive(const std::function<void(Out&)>& input) {
    Out out;
    input(out);
    renewer_.observe(out);
    while (const auto outcome = renewer_.take_outcome()) judge(*outcome);
    for (const task::SupervisorEffect& effect : out) {
      if (const auto* spawned = std::get_if<task::SpawnWorker>(&effect)) spawn(spawned->generation);
      if (const auto* signal = std::get_if<task::SignalWorker>(&effect)) tell(*signal);
      if (std::holds_alternative<task::AnnounceReady>(effect)) announce(supervisor_.generation());
      if (const auto* note = std::get_if<task::Note>(&effect))
        expect(note->kind != task::Note::Kind::kUnexpected, "the supervisor gets an unexpected event");
    }
  }

  void judge(const task::RenewalProgress& outcome) {
    asked_at_.erase(outcome.generation);
    if (has_incidents_ || outcome.fault == task::RenewalFault::kTaskStops) return;
    const bool is_good = workers_[outcome.generation].flaw == Flaw::kNone;
    expect((outcome.stage == task::RenewalStage::kDone) == is_good, "the outcome is wrong");
    // kStopFirst stops the old worker before it starts the new one, so no old worker is left after a failure.
    expect(outcome.old_serves == (!is_good && way_ != RenewalWay::kStopFirst), "the old worker does not serve on");
  }

  void spawn(std::uint32_t generation) {
    int running = 0;
    for (const auto& [number, other] : workers_) running += number != 0 && other.is_alive ? 1 : 0;
    expect(running <= (way_ == RenewalWay::kStopFirst ? 0 : 1), "too many workers run");
    Process& worker = workers_[generation];
    worker.has_own_port = way_ == RenewalWay::kNewPort;
    const Flaw limit = worker.has_own_port ? Flaw::kCount : Flaw::kUnreachable;
    if (generation > 1 && rng_.one_in(2))
      worker.flaw = static_cast<Flaw>(rng_.below(static_cast<std::uint64_t>(limit)));
    if (worker.flaw == Flaw::kFailsRequests && probation_ == Duration{}) worker.flaw = Flaw::kNone;
    worker.is_alive = worker.flaw != Flaw::kMissing;
    timeline_.after({}, [this, generation, &worker] {
      if (!worker.is_alive) return drive([&](Out& out) { renewer_.on_worker_failed(now(), generation, 127, out); });
      drive([&](Out& out) { supervisor_.on_worker_started(now(), generation, out); });
    });
    const Duration ready = 1ms + rng_.below(Duration(2s));
    const Duration watched =
        std::max<Duration>(probation_ - 1s, Renewer::kTrial + (worker.has_own_port ? Renewer::kStandBy : 0s));
    if (worker.flaw == Flaw::kDiesEarly)
      timeline_.after(rng_.below(ready + watched), [this, generation] { end(generation); });
    timeline_.after(ready, [this, generation, &worker] {
      if (!worker.is_alive || worker.flaw == Flaw::kNeverReady) return;
      drive([&](Out& out) { renewer_.on_worker_ready(now(), generation, worker.has_own_port, out); });
    });
  }

  void announce(std::uint32_t generation) {
    announced_ = generation;
    if (workers_[generation].flaw == Flaw::kUnreachable) return;
    timeline_.after(rng_.below(Duration(3s)), [this, generation] {
      if (announced_ != generation) return;
      workers_[target_].busy_until = now() + rng_.below(Duration(15s));
      target_ = generation;
    });
  }

  void tell(const task::SignalWorker& signal) {
    Process& worker = workers_[signal.generation];
    if (way_ == RenewalWay::kNewPort && worker.is_alive && !has_incidents_ && !supervisor_.is_stopping())
      expect(target_ != signal.generation && now() >= worker.busy_until, "a worker is stopped while it serves");
    const Duration lasts = signal.signal == task::kSigKill ? 1ms : rng_.one_in(10) ? 60s : 1s;
    timeline_.after(rng_.below(lasts), [this, generation = signal.generation] { end(generation); });
  }

  void end(std::uint32_t generation) {
    if (generation == 0 || !std::exchange(workers_[generation].is_alive, false)) return;
    drive([&](Out& out) { renewer_.on_worker_exit(now(), generation, {false, 1}, out); });
    drive([&](Out& out) { supervisor_.on_worker_gone(now(), generation, out); });
  }

  const Defect defect_;
  Rng rng_;
  const RenewalWay way_;
  // Enables random crashes, restarts, health failures and SIGHUPs. If this is false, only the new worker's Flaw can
  // make a renewal fail.
  const bool has_incidents_;
  const Duration probation_;
  Timeline timeline_;
  task::Supervisor supervisor_;
  Renewer renewer_{supervisor_, probation_};
  std::map<std::uint32_t, Process> workers_;
  std::map<std::uint32_t, Instant> asked_at_;  // Maps each unfinished renewal to the time when it was requested.
  std::uint32_t announced_ = 0;
  std::uint32_t target_ = 0;  // HAProxy sends new requests to the worker with this generation number.
  Instant stop_at_{};
  std::string failure_;
};

}  // namespace

TEST_CASE("every requested renewal gets a true outcome, and a failed one leaves the task alive") {
  const SeedRange seeds = seed_range(2000);
  for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
    const std::string failure = Renewals(seed, Defect::kNone).run();
    if (!failure.empty()) FAIL(failure << "; repeat with SHOAL_SIM_SEEDS=" << seed << ".." << seed);
  }
}

TEST_CASE("canary: each defect in a renewal's wiring is found") {
  for (const Defect defect :
       {Defect::kIgnoresMove, Defect::kIgnoresRequests, Defect::kIgnoresHealth, Defect::kIgnoresErrors}) {
    std::uint64_t seed = 1;
    while (seed < 200 && Renewals(seed, defect).run().empty()) ++seed;
    CHECK_MESSAGE(seed < 200, "defect " << static_cast<int>(defect));
  }
}

}  // namespace shoal::test::renewals
