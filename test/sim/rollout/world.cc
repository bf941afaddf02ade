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

std::uint64_t poisson(Rng& rng, double mean) {
  if (mean > 30) {
    const double normal = std::sqrt(-2 * std::log(1 - uniform(rng))) * std::cos(6.283185307 * uniform(rng));
    return static_cast<std::uint64_t>(std::max(0.0, mean + 0.5 + normal * std::sqrt(mean)));
  }
  std::uint64_t count = 0;
  double left = std::exp(mean);
  while ((left *= uniform(rng)) > 1) ++count;
  return count;
}

/// What happens to one side in one second.
struct Weather {
  double error_rate = 0;
  bool hangs = false;
};

class Simulation {
 public:
  Simulation(const World& world, std::uint64_t seed) : world_(world), rng_(seed), rollout_(plan_of(world), now_) {
    for (std::size_t i = 0; i < world.sidecars; ++i) sidecars_.emplace_back().look.name = std::to_string(i);
  }

  Outcome run() {
    Instant step_began = now_;
    Instant judged = now_;
    while (rollout_.phase() != Rollout::Phase::kEnded) {
      if (!rollout_.must_set_rule()) {
        pass_second();
      } else if (!rollout_.has_failed()) {
        step_began = now_;
        for (Sidecar& sidecar : sidecars_) restart_counters(sidecar);
      }
      if (!rollout_.has_failed()) judged = now_;
      rollout_.on_look(now_, look());
    }
    return {rollout_.reason(), rollout_.has_failed(), rollout_.step(), judged - step_began,
            rollout_.counts().new_side.requests};
  }

 private:
  struct Sidecar {
    share::SidecarLook look;
    Instant silent_until{};
  };

  static share::RolloutPlan plan_of(const World& world) {
    share::RolloutPlan plan;
    plan.steps = {{500, "5%"}, {2500, "25%"}, {share::kWhole, "100%"}};
    plan.rollback_rule = "0%";
    plan.hold = world.hold;
    return plan;
  }

  [[nodiscard]] bool has(Fault fault) const {
    return world_.fault == fault && rollout_.step() >= world_.fault_from_step;
  }
  [[nodiscard]] std::uint16_t amount() const { return rollout_.plan().steps[rollout_.step()].amount; }

  void restart_counters(Sidecar& sidecar) {
    sidecar.look.counting_id = rng_.next();
    sidecar.look.counts = {};
    sidecar.look.new_ejections = 0;
  }

  Weather weather(std::uint32_t tasks, Instant& hiccup_until) {
    double good = 1 - world_.baseline * (world_.is_noisy ? 2 * uniform(rng_) : 1);
    if (world_.has_hiccups && rng_.below(600) < tasks) hiccup_until = now_ + 1s + rng_.below(2) * 1s;
    if (now_ < hiccup_until) good *= 1 - 1.0 / tasks;
    const bool is_outage = now_ < outage_until_;
    if (is_outage) good *= 1 - outage_.error_rate;
    return {1 - good, is_outage && outage_.hangs};
  }

  void serve(const Weather& weather, double mean, Counts& counts, std::uint32_t& unanswered) {
    if (weather.hangs) {
      unanswered += static_cast<std::uint32_t>(poisson(rng_, mean));
      return;
    }
    const std::uint64_t failures = poisson(rng_, mean * weather.error_rate);
    counts += {failures + poisson(rng_, mean * (1 - weather.error_rate)), failures};
    unanswered = static_cast<std::uint32_t>(poisson(rng_, mean * world_.response_seconds));
  }

  void pass_second() {
    now_ += 1s;
    // Two in a row would be one that is longer.
    if (world_.has_outages && now_ > outage_until_ + 1min && rng_.one_in(60)) {
      outage_until_ = now_ + 1s + rng_.below(9s);
      outage_ = {std::min(1.0, 1.5 * uniform(rng_)), rng_.one_in(4)};
    }
    const Weather old = weather(world_.old_tasks, old_hiccup_until_);
    Weather fresh = weather(world_.new_tasks, new_hiccup_until_);
    if (has(Fault::kFails)) fresh.error_rate += (1 - fresh.error_rate) * world_.failing;
    if (has(Fault::kFailsInBursts) && now_.time_since_epoch() % 10s < 2s) fresh.error_rate = 1;
    fresh.hangs = fresh.hangs || has(Fault::kHangs);
    const double all = world_.requests_per_second / static_cast<double>(world_.sidecars);
    const double part = has(Fault::kDies) ? 0 : static_cast<double>(amount()) / share::kWhole;
    for (Sidecar& sidecar : sidecars_) {
      serve(fresh, all * part, sidecar.look.counts.new_side, sidecar.look.new_unanswered);
      serve(old, all * (1 - part), sidecar.look.counts.old_side, sidecar.look.old_unanswered);
      if (has(Fault::kIsEjected)) sidecar.look.new_ejections = 1;
      if (!world_.has_churn || !rng_.one_in(200)) continue;
      sidecar.silent_until = now_ + rng_.below(10s);
      if (rng_.one_in(2)) restart_counters(sidecar);
    }
  }

  share::RolloutLook look() {
    share::RolloutLook look{has(Fault::kIsReplaced), true, {}};
    for (Sidecar& sidecar : sidecars_) {
      sidecar.look.new_tasks = world_.new_tasks;
      sidecar.look.new_healthy = has(Fault::kDies) ? 0 : world_.new_tasks;
      sidecar.look.old_tasks = world_.old_tasks;
      sidecar.look.old_possible = share::kWhole - amount();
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
  return world;
}

Outcome run(const World& world, std::uint64_t seed) { return Simulation(world, seed).run(); }

}  // namespace shoal::test::rollout
