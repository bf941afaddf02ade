#include "sim/ejection/world.h"

#include <algorithm>
#include <vector>

#include "support/counting_haproxy.h"
#include "unit/sidecar/harness.h"

namespace shoal::test::ejection {
namespace {

constexpr Duration kTick = 25ms;
constexpr Duration kPeriod = 30s;
// The sidecar reads HAProxy's server table every 5 s, and 2 s are added as a margin.
constexpr Duration kNoticedWithin = 7s;

enum class Fault : std::uint8_t {
  kNone,
  kAllAlike,
  kOneFails,
  kOneFailsSome,
  kOneIsRetried,
  kOneHangs,
  kSeveral,
  kKinds
};

struct Worker {
  std::string name;
  int host = 0;
  // These fields hold the worker's actual state.
  std::uint32_t errors_ppm = 0;
  bool is_retried = false;
  bool hangs = false;
  bool is_down = false;
  bool is_silent = false;
  bool has_stopped = false;
  bool is_marked = false;
  Instant faulty_until = Instant{} - 1h;  // The worker performed worse than its peers until this time.
  // These fields hold HAProxy's counters for the worker's server.
  haproxy::Totals totals;
  unsigned in_flight = 0;
  // These fields track the sidecar's reports of taking the server out of rotation for errors, and of putting it back.
  Instant ejected_until = kNever;
  Instant ejected_at{};
  Instant returned_at{};
  Instant undone_at = Instant{} - 1h;
  Duration last_pause{};
  Instant out_since = kNever;

  [[nodiscard]] bool is_member() const { return !is_silent && !has_stopped && !is_marked; }
};

sidecar::Options options_with(std::uint32_t floor) {
  sidecar::Options options = sidecar::Harness::default_options();
  options.eject.by_default = true;
  options.policy.removal_floor = floor;
  return options;
}

class World {
 public:
  World(Rng rng, std::size_t size, std::uint64_t rate, std::uint32_t floor, Plant plant)
      : rng_(rng),
        rate_(rate),
        floor_(floor),
        plant_(plant),
        stage_(options_with(plant == Plant::kNoFloor ? 0 : floor)) {
    stage_.haproxy().amend = [this](const std::string& line, std::string& answer) { amend(line, answer); };
    for (int host = 1; host <= static_cast<int>(size); ++host) workers_.push_back({"t" + std::to_string(host), host});
    announce_all();
  }

  Detection fail_one(std::uint32_t percent, std::uint32_t noise_ppm) {
    for (Worker& worker : workers_) worker.errors_ppm = noise_ppm;
    pass(3s + rng_.below(20s));
    Worker& failing = workers_[rng_.below(workers_.size())];
    failing.errors_ppm = percent * 10'000;
    Detection result;
    const std::uint64_t before = failing.totals.status_5xx;
    for (const Instant end = stage_.now + 10s; stage_.now < end; pass(kTick))
      result.took += serves(failing) ? kTick : 0s;
    result.errors = failing.totals.status_5xx - before;
    return result;
  }

  Duration repeat_outage() {
    Duration longest{};
    for (int outage = 0; outage < 5; ++outage) {
      for (const std::uint32_t errors_ppm : {1'000'000U, 0U}) {
        pass(10s + rng_.below(20s));
        for (std::size_t i = 0; i < workers_.size(); ++i) {
          workers_[errors_ppm > 0 ? i : workers_.size() - 1 - i].errors_ppm = errors_ppm;
          pass(500ms + rng_.below(2s));
        }
      }
      const Instant recovered_at = stage_.now;
      while (useful() < workers_.size() && stage_.now < recovered_at + 10min) pass(kTick);
      longest = std::max(longest, stage_.now - recovered_at);
    }
    return longest;
  }

  std::string run() {
    is_random_ = rng_.one_in(3);
    for (int period = 0; period < 5 && failure_.empty(); ++period) {
      const Fault fault = static_cast<Fault>(rng_.below(static_cast<std::uint64_t>(Fault::kKinds)));
      Worker& chosen = workers_[rng_.below(workers_.size())];
      const bool is_quiet = rng_.one_in(2);
      begin(Fault::kNone, chosen);
      pass(kNoticedWithin);
      begin(fault, chosen);
      if (is_quiet) check_detection(fault, chosen);
      for (const Instant end = stage_.now + kPeriod; stage_.now < end; pass(rng_.below(6s))) {
        if (!is_quiet) disturb(workers_[rng_.below(workers_.size())]);
      }
    }
    return failure_;
  }

 private:
  // ---- HAProxy

  FakeHaproxy::Server* server_of(const Worker& worker) {
    return stage_.haproxy().find("shoal", "shoal-" + worker.name + "-1");
  }
  bool serves(const Worker& worker) {
    const FakeHaproxy::Server* const server = server_of(worker);
    return server != nullptr && FakeHaproxy::serves(*server);
  }

  void send_request(const std::vector<Worker*>& serving) {
    ++streams_;
    Worker& worker = *serving[is_random_ ? rng_.below(serving.size()) : streams_ % serving.size()];
    ++worker.totals.started;
    if (worker.hangs) {
      ++worker.in_flight;
    } else if (worker.is_silent || worker.is_down) {
      ++worker.totals.redispatches;
    } else if (!rng_.chance_ppm(worker.errors_ppm) || plant_ == Plant::kBlindToErrors ||
               (worker.is_retried && plant_ == Plant::kBlindToRetries)) {
      ++worker.totals.answered;
    } else if (worker.is_retried) {
      ++worker.totals.retries;
      ++worker.totals.redispatches;
    } else {
      ++(plant_ == Plant::kBlamesTheFirst ? *serving[0] : worker).totals.status_5xx;
    }
  }

  static std::string stat_row(const std::string& name, const haproxy::Totals& totals, unsigned in_flight) {
    std::string row = "shoal," + name + ",3,0,2";
    for (const std::uint64_t value : {std::uint64_t{in_flight}, totals.started, totals.answered, totals.status_5xx,
                                      totals.retries, totals.redispatches}) {
      row += "," + std::to_string(value);
    }
    return row + ",,roundrobin,\n";
  }

  /// Adds request counters and numeric backend ids to FakeHaproxy's responses, because the fake supports neither.
  void amend(const std::string& line, std::string& answer) {
    if (answer_by_number(stage_.haproxy(), line, streams_, answer)) return;
    answer = "# pxname,svname,iid,qcur,rtime,scur,stot,hrsp_2xx,hrsp_5xx,wretr,wredis,cookie,algo,\n";
    haproxy::Totals sum;
    for (const Worker& worker : workers_) {
      const FakeHaproxy::Server* const server = server_of(worker);
      if (server != nullptr && line == kShowServers) answer += stat_row(server->name, worker.totals, worker.in_flight);
      sum.started += worker.totals.started;
      sum.status_5xx += worker.totals.status_5xx;
      sum.redispatches += worker.totals.redispatches;
    }
    if (line == kShowBackends) answer += stat_row("BACKEND", sum, 0);
  }

  void pass(Duration time) {
    for (const Instant end = stage_.now + time; stage_.now < end;) {
      std::vector<Worker*> serving;
      for (Worker& worker : workers_) {
        FakeHaproxy::Server* const server = server_of(worker);
        if (server == nullptr) continue;
        // A newly added or enabled server counts as up until its health check fails.
        if (worker.is_down && !server->check_down && plant_ != Plant::kBlindToChecks) disturbed_at_ = stage_.now;
        server->check_down = worker.is_down && plant_ != Plant::kBlindToChecks;
        server->has_passed_check = !server->check_down;
        if (plant_ == Plant::kKeepsWeight && server->admin != 0) server->weight = 100;
        if (plant_ == Plant::kNeverEnables && worker.out_since != kNever) server->admin = 1, server->weight = 0;
        if (FakeHaproxy::serves(*server) && !worker.is_down) serving.push_back(&worker);
      }
      const auto failing = std::count_if(serving.begin(), serving.end(), [](const Worker* worker) {
        return worker->errors_ppm >= 300'000 || worker->is_silent;
      });
      if (3 * failing > 2 * std::ssize(serving)) most_failed_at_ = stage_.now;
      for (owed_ += rate_ * static_cast<std::uint64_t>(to_ms(kTick)); owed_ >= 1000; owed_ -= 1000) {
        if (!serving.empty()) send_request(serving);
      }
      stage_.run(kTick);
      stage_.haproxy().received.clear();
      check_events();
      check_table();
    }
  }

  // ---- events and faults

  void announce_all() {
    for (const Worker& worker : workers_) {
      if (worker.is_silent || worker.has_stopped) continue;
      stage_.member(worker.name, worker.host);
      stage_.announce(worker.name, sidecar::Harness::word(1, 1));
    }
    stage_.cluster_ready();
    stage_.run(50ms);
  }

  void begin(Fault fault, const Worker& chosen) {
    const auto common =
        static_cast<std::uint32_t>(fault == Fault::kAllAlike ? (1 + rng_.below(10)) * 100'000 : rng_.below(10'000));
    all_failed_until_ = fault == Fault::kAllAlike ? kNever : earlier(all_failed_until_, stage_.now);
    for (Worker& worker : workers_) {
      const bool is_faulty = fault == Fault::kSeveral ? rng_.one_in(2) : fault > Fault::kAllAlike && &worker == &chosen;
      worker.errors_ppm = !is_faulty ? common : fault == Fault::kOneFailsSome ? 300'000 : 1'000'000;
      worker.is_retried = is_faulty && fault == Fault::kOneIsRetried;
      worker.hangs = is_faulty && fault == Fault::kOneHangs;
      worker.totals.answered += std::exchange(worker.in_flight, 0);
      if (worker.faulty_until == kNever) worker.faulty_until = stage_.now;
      if (is_faulty || worker.is_silent) worker.faulty_until = kNever;
    }
  }

  void restart_sidecar() {
    stage_.start_sidecar();
    announce_all();
  }

  void disturb(Worker& worker) {
    const std::uint64_t kind = rng_.below(12);
    const bool may_leave = worker.is_member() && count([](const Worker& w) { return w.is_member(); }) > 2;
    if (kind < 4) {
      for (Worker& each : workers_) each.totals = {};
      if (kind == 0) return;  // Resetting only the totals simulates `clear counters all`.
      for (Worker& each : workers_) each.in_flight = 0;
      kind == 1 ? stage_.haproxy().restart() : stage_.haproxy().reload();
      if (plant_ == Plant::kForgetsAtReload) restart_sidecar();
      stage_.run(200ms);
      return;
    }
    disturbed_at_ = stage_.now;
    if (kind == 4) {
      for (Worker& each : workers_) each.ejected_until = kNever, each.last_pause = {}, each.out_since = kNever;
      // The new sidecar can learn of an unreachable host only from HAProxy's health check.
      for (Worker& each : workers_) each.is_down = each.is_down || each.is_silent;
      restart_sidecar();
    } else if (kind < 9) {
      worker.is_down = kind < 7 || worker.is_silent;
    } else if (kind == 9 && may_leave) {
      worker.is_silent = true;
      worker.faulty_until = kNever;
      stage_.host_result[worker.host] = sidecar::ConnectResult::kTimedOut;
      stage_.member(worker.name, worker.host, MemberStatus::kFailed);
    } else if (kind == 10 && may_leave) {
      worker.has_stopped = true;
      stage_.depart(worker.name, 1, 2);
      stage_.run(2s);
      if (!stage_.standing(worker.name).drained) fail("a task that stops is not drained", worker);
    } else if (kind == 11 && may_leave && serves(worker)) {
      worker.is_marked = true;
      server_of(worker)->admin = 1;
      stage_.run(kNoticedWithin);
    }
  }

  // ---- the checks

  template <typename Fits>
  std::uint32_t count(Fits fits) {
    return static_cast<std::uint32_t>(std::count_if(workers_.begin(), workers_.end(), fits));
  }
  std::uint32_t useful() {
    return count([this](const Worker& w) { return w.is_member() && !w.is_down && serves(w); });
  }
  [[nodiscard]] std::uint32_t least(std::uint32_t whole) const { return std::max(1U, (whole * floor_ + 99) / 100); }
  void fail(const std::string& rule, const Worker& worker) {
    if (failure_.empty())
      failure_ = rule + ": " + worker.name + " at " + std::to_string(to_ms(stage_.now - Instant{})) + " ms";
  }

  void check_detection(Fault fault, const Worker& chosen) {
    const bool is_one = fault > Fault::kAllAlike && fault != Fault::kSeveral;
    const bool has_room = useful() > std::max(2U, least(static_cast<std::uint32_t>(workers_.size())));
    if (!is_one || !has_room || !serves(chosen) || !chosen.is_member()) return;
    // If taking a failing server out of rotation did not help, the sidecar puts it back and leaves it in for a cooldown
    // period. Skip the check during that period. It grows each time, and 150 s is enough for a server's second
    // cooldown.
    if (stage_.now - chosen.undone_at < 150s) return;
    const Instant end = stage_.now + (fault == Fault::kOneFailsSome ? 20s : 5s);
    while (serves(chosen) && stage_.now < end) pass(kTick);
    if (serves(chosen)) fail("a failing server stays", chosen);
  }

  void check_undoing(Worker& worker) {
    worker.undone_at = stage_.now;
    const auto has_failed = [&](const Worker& w) { return &w != &worker && w.faulty_until > stage_.now - 2s; };
    if (all_failed_until_ < stage_.now - 2s && count(has_failed) == 0) fail("an ejection that helps is undone", worker);
  }

  void check_events() {
    for (const sidecar::Event& event : std::exchange(stage_.events, {})) {
      const auto found =
          std::find_if(workers_.begin(), workers_.end(), [&](const Worker& w) { return event.node == w.name; });
      if (found == workers_.end()) continue;
      Worker& worker = *found;
      if (event.kind == sidecar::EventKind::kEjectionEnded) {
        worker.ejected_until = kNever;
        worker.returned_at = stage_.now;
        if (event.text == "the other servers do no better without it") check_undoing(worker);
      }
      if (event.kind != sidecar::EventKind::kServerEjected) continue;
      if (worker.faulty_until < stage_.now - kPeriod)
        fail("a server like its peers is ejected: " + std::string(event.text.view()), worker);
      const bool follows_soon = stage_.now < worker.returned_at + 50s && worker.last_pause < 5min;
      const bool is_near_outage = most_failed_at_ > std::exchange(worker.ejected_at, stage_.now) - 25s;
      if (follows_soon && !is_near_outage && event.pause <= worker.last_pause) fail("the pause has not grown", worker);
      worker.last_pause = event.pause;
      worker.ejected_until = stage_.now + event.pause;
    }
  }

  void check_table() {
    const Instant now = stage_.now;
    const Worker* ejected = nullptr;
    for (Worker& worker : workers_) {
      const FakeHaproxy::Server* const server = server_of(worker);
      const bool is_enabled = server != nullptr && server->admin == 0 && server->weight > 0;
      if (!worker.is_member()) continue;
      worker.out_since = is_enabled ? kNever : earlier(worker.out_since, now);
      if (server != nullptr && server->admin != 0 && server->weight > 0) fail("it looks like an operator's", worker);
      if (worker.ejected_until != kNever && now < worker.ejected_until - kTick) {
        if (is_enabled && now > worker.ejected_until - worker.last_pause + kTick)
          fail("an ejected server serves", worker);
        if (!stage_.standing(worker.name).in_rotation) fail("its announcement is not accepted any more", worker);
        ejected = &worker;
      } else if (!is_enabled && now > std::max({worker.out_since, worker.returned_at,
                                                worker.ejected_until == kNever ? Instant{} : worker.ejected_until}) +
                                          2s) {
        fail("a server stays out", worker);
      }
    }
    const bool is_below = ejected != nullptr && useful() < least(count([](const Worker& w) { return w.is_member(); }));
    below_since_ = is_below ? earlier(below_since_, now) : kNever;
    if (is_below && now > std::max(disturbed_at_ + kNoticedWithin, below_since_ + 4 * kTick))
      fail("below the floor", *ejected);
  }

  Rng rng_;
  std::uint64_t rate_;
  std::uint32_t floor_;
  Plant plant_;
  sidecar::Harness stage_;
  std::vector<Worker> workers_;
  bool is_random_ = false;
  std::uint64_t streams_ = 0;
  std::uint64_t owed_ = 0;  // Holds the fraction of a request that is carried over to the next tick, in thousandths.
  Instant disturbed_at_{};
  Instant all_failed_until_{};
  Instant most_failed_at_ = Instant{} - 1h;
  Instant below_since_ = kNever;
  std::string failure_;
};

}  // namespace

std::string run(std::uint64_t seed, Plant plant) {
  Rng rng(seed);
  const std::size_t size = 2 + rng.below(9);
  const std::uint64_t rate = size * (10 + rng.below(40));
  const auto floor = static_cast<std::uint32_t>(rng.one_in(2) ? 50 : rng.below(101));
  return World(rng.fork(), size, rate, floor, plant).run();
}

Duration longest_absence_after_outages(std::uint64_t seed) {
  return World(Rng(seed), 4, 80, 50, Plant::kNone).repeat_outage();
}

Detection fail_one_of_four(std::uint64_t seed, std::uint32_t percent, bool has_noise) {
  return World(Rng(seed), 4, 40, 50, Plant::kNone).fail_one(percent, has_noise ? 10'000 : 0);
}

}  // namespace shoal::test::ejection
