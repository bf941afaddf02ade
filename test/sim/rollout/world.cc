#include "sim/rollout/world.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <string>
#include <vector>

#include "base/rng.h"
#include "share/rule.h"

namespace shoal::test::rollout {
namespace {

using share::Counts;
using share::Rollout;

double uniform(Rng& rng) { return static_cast<double>(rng.next() >> 11) * 0x1p-53; }

double normal(Rng& rng) {
  const double radius = std::sqrt(-2 * std::log(1 - uniform(rng)));
  return radius * std::cos(6.283185307 * uniform(rng));
}

std::uint64_t poisson(Rng& rng, double mean) {
  if (mean > 30) return static_cast<std::uint64_t>(std::max(0.0, mean + 0.5 + normal(rng) * std::sqrt(mean)));
  std::uint64_t count = 0;
  double left = std::exp(mean);
  while ((left *= uniform(rng)) > 1) ++count;
  return count;
}

/// Weather holds the error rates and response times of one version during one second.
struct Weather {
  double error_rate = 0;
  bool hangs = false;
  double status_4xx = 0;
  double aborts = 0;
  double seconds = 0;
  double body_seconds = 0;
};

class Simulation {
 public:
  Simulation(const World& world, std::uint64_t seed) : world_(world), rng_(seed), rollout_(plan_of(world), now_) {
    for (std::size_t i = 0; i < world.sidecars; ++i) sidecars_.emplace_back().look.name = std::to_string(i);
  }

  Outcome run() {
    std::uint32_t trials = 0;
    Instant judged = now_;
    while (rollout_.phase() != Rollout::Phase::kEnded) {
      if (!rollout_.must_set_rule()) {
        pass_second();
      } else if (!rollout_.has_failed()) {
        if (rollout_.phase() == Rollout::Phase::kApplying) step_began_ = now_;
        trials += rollout_.is_in_trial() ? 1 : 0;
        for (Sidecar& sidecar : sidecars_) restart_counters(sidecar);
      }
      if (!rollout_.has_failed()) judged = now_;
      rollout_.on_snapshot(now_, look());
    }
    return {rollout_.reason(),
            rollout_.has_failed(),
            rollout_.step(),
            judged - step_began_,
            rollout_.counts().new_side.requests,
            rollout_.symptom(),
            trials};
  }

 private:
  struct Sidecar {
    share::SidecarSnapshot look;
    Instant silent_until{};
  };

  static share::RolloutPlan plan_of(const World& world) {
    share::RolloutPlan plan;
    plan.steps = {500, 2500, share::kWhole};
    plan.hold = world.hold;
    return plan;
  }

  [[nodiscard]] bool has(Fault fault) const {
    return world_.fault == fault && rollout_.step() >= world_.fault_from_step;
  }
  [[nodiscard]] std::uint16_t amount() const { return rollout_.amount(); }

  void restart_counters(Sidecar& sidecar) {
    sidecar.look.counting_id = rng_.next();
    sidecar.look.new_side.counts = sidecar.look.old_side.counts = {};
  }

  Weather weather(std::uint32_t tasks, Instant& hiccup_until) {
    double good = 1 - world_.baseline * (world_.is_noisy ? 2 * uniform(rng_) : 1);
    if (world_.has_hiccups && rng_.below(600) < tasks) hiccup_until = now_ + 1s + rng_.below(2) * 1s;
    if (now_ < hiccup_until) good *= 1 - 1.0 / tasks;
    const bool is_outage = now_ < outage_until_;
    if (is_outage) good *= 1 - outage_.error_rate;
    if (has(Fault::kFailsAfterOutage) && now_ - step_began_ > 1s && now_ - step_began_ <= 7s) good = 0;
    const double status_4xx = world_.not_found * (world_.is_noisy ? 0.5 + uniform(rng_) : 1);
    return {1 - good, is_outage && outage_.hangs, status_4xx, 0.002, world_.response_seconds};
  }

  Weather new_weather() {
    Weather fresh = weather(world_.new_tasks, new_hiccup_until_);
    fresh.seconds *= world_.slowdown;
    if (now_.time_since_epoch() < world_.cold_start ||
        new_requests_ < std::uint64_t{world_.cold_requests} * world_.new_tasks) {
      fresh.seconds += 3;
      fresh.aborts = 0.3;
    }
    if (has(Fault::kFails) || has(Fault::kFailsAfterOutage) || (has(Fault::kFailsUnderLoad) && amount() > 7500)) {
      fresh.error_rate += (1 - fresh.error_rate) * world_.failing;
    }
    if (has(Fault::kFailsInBursts) && now_.time_since_epoch() % 10s < 2s) fresh.error_rate = 1;
    if (has(Fault::kAnswers4xx)) fresh.status_4xx = 1;
    if (has(Fault::kIsAborted)) fresh.aborts = 0.9;
    if (has(Fault::kIsSlow)) fresh.seconds = std::max(3.0, 60 * world_.response_seconds);
    if (has(Fault::kTrickles)) fresh.body_seconds = std::max(3.0, 60 * world_.response_seconds);
    fresh.hangs = fresh.hangs || has(Fault::kHangs);
    return fresh;
  }

  /// Samples the mean response time of a batch of requests, and returns it as a multiple of the long-run mean.
  double time_factor(std::uint64_t requests) {
    // Draw at most 8 samples, however large the batch. The mean is then noisier than in reality, which only makes the
    // rollout's decision harder.
    const std::uint64_t drawn = std::clamp<std::uint64_t>(requests, 1, 8);
    double sum = 0;
    for (std::uint64_t i = 0; i < drawn; ++i)
      sum += std::exp(world_.unevenness * (normal(rng_) - world_.unevenness / 2));
    return sum / static_cast<double>(drawn);
  }

  /// Simulates one second of requests to one version. Returns the number of requests that finished.
  std::uint64_t serve(const Weather& weather, double mean, share::SideSnapshot& side) {
    if (weather.hangs) {
      side.in_flight += static_cast<std::uint32_t>(poisson(rng_, mean));
      return 0;
    }
    side.in_flight = static_cast<std::uint32_t>(poisson(rng_, mean * (weather.seconds + weather.body_seconds)));
    Counts ended;
    const auto take = [&](double part) {
      const std::uint64_t count = poisson(rng_, mean * part);
      mean *= 1 - part;
      ended.requests += count;
      return count;
    };
    ended.failures = take(weather.error_rate);
    ended.aborts = take(weather.aborts);
    ended.status_4xx = take(weather.status_4xx);
    take(1);
    ended.timed = ended.requests;
    ended.time_ms = static_cast<std::uint64_t>(1000 * weather.seconds * time_factor(ended.timed) *
                                               static_cast<double>(ended.timed));
    side.counts += ended;
    return ended.requests;
  }

  void pass_second() {
    now_ += 1s;
    // Keep outages at least a minute apart, because two in a row would act like a single longer outage.
    if (world_.has_outages && now_ > outage_until_ + 1min && rng_.one_in(60)) {
      outage_until_ = now_ + 1s + rng_.below(9s);
      outage_ = {std::min(1.0, 1.5 * uniform(rng_)), rng_.one_in(4)};
    }
    const Weather old = weather(world_.old_tasks, old_hiccup_until_);
    const Weather fresh = new_weather();
    const double all = world_.requests_per_second / static_cast<double>(world_.sidecars);
    const double part = has(Fault::kDies) ? 0 : static_cast<double>(amount()) / share::kWhole;
    for (Sidecar& sidecar : sidecars_) {
      new_requests_ += serve(fresh, all * part, sidecar.look.new_side);
      serve(old, all * (1 - part), sidecar.look.old_side);
      if (has(Fault::kIsEjected)) sidecar.look.new_side.counts.ejections = 1;
      if (has(Fault::kCrashes) && now_.time_since_epoch() % 5s == 0s) ++sidecar.look.new_side.counts.crashes;
      if (!world_.has_churn || !rng_.one_in(200)) continue;
      sidecar.silent_until = now_ + rng_.below(10s);
      if (rng_.one_in(2)) restart_counters(sidecar);
    }
  }

  share::RolloutSnapshot look() {
    share::RolloutSnapshot look{has(Fault::kIsReplaced), true, {}};
    for (Sidecar& sidecar : sidecars_) {
      sidecar.look.new_side.tasks = world_.new_tasks;
      sidecar.look.new_side.healthy = has(Fault::kDies) ? 0 : world_.new_tasks;
      sidecar.look.old_side.tasks = sidecar.look.old_side.healthy = world_.old_tasks;
      sidecar.look.old_side.possible = share::kWhole - amount();
      look.is_applied = look.is_applied && now_ >= sidecar.silent_until;
      if (now_ >= sidecar.silent_until) look.sidecars.push_back(sidecar.look);
    }
    return look;
  }

  const World& world_;
  Rng rng_;
  Instant now_{};
  Rollout rollout_;
  std::vector<Sidecar> sidecars_;
  Instant step_began_{};
  std::uint64_t new_requests_ = 0;
  Weather outage_;
  Instant outage_until_{};
  Instant old_hiccup_until_{};
  Instant new_hiccup_until_{};
};

}  // namespace

World random_world(std::uint64_t seed) {
  constexpr std::array<double, 6> kBaselines = {0, 0.001, 0.005, 0.02, 0.05, 0.1};
  Rng rng(~seed);
  World world;
  world.requests_per_second = std::pow(10, 1 + 3 * uniform(rng));
  world.baseline = kBaselines[rng.below(kBaselines.size())];
  world.sidecars = 1 + rng.below(3);
  world.old_tasks = static_cast<std::uint32_t>(2 + rng.below(19));
  world.new_tasks = static_cast<std::uint32_t>(1 + rng.below(world.old_tasks));
  world.response_seconds = rng.one_in(4) ? 2 : 0.05;
  world.hold = rng.one_in(2) ? 2min : 30s;
  world.is_noisy = rng.one_in(2);
  world.has_outages = rng.one_in(2);
  world.has_hiccups = rng.one_in(2);
  world.has_churn = rng.one_in(2);
  world.not_found = rng.one_in(2) ? 0.4 * uniform(rng) : 0;
  world.unevenness = 2 * uniform(rng);
  world.slowdown = 0.5 + 1.5 * uniform(rng);
  if (rng.one_in(2)) world.cold_start = rng.below(std::min<Duration>(world.hold, 1min) * 3 / 4);
  if (rng.one_in(2)) world.cold_requests = static_cast<std::uint32_t>(rng.below(6));
  return world;
}

Outcome run(const World& world, std::uint64_t seed) { return Simulation(world, seed).run(); }

}  // namespace shoal::test::rollout
