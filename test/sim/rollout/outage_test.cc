// Tests a gradual rollout of a new version while a dependency of all tasks fails. The outage reaches each task at a
// slightly different time. A model of the sidecar takes failing tasks out of rotation, but keeps at least half of all
// tasks in unless they have crashed.
#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/rng.h"
#include "doctest/doctest.h"
#include "share/rollout.h"
#include "share/rule.h"
#include "support/seed_range.h"

namespace shoal::test::shared_outage {
namespace {

using share::Rollout;

enum class Sort : std::uint8_t { kHealth, kHealthAndErrors, kErrors, kEjections, kHangs, kRestarts, kExits, kCheck };
constexpr int kSorts = 8;
constexpr Duration kHold = 1min;

struct Task {
  bool is_new = false;
  // `fails_at` and `recovers_at` are relative to the start of the rollout step in which the outage occurs.
  Duration fails_at{};
  Duration recovers_at{};
  Instant ejected_until{};
  bool is_broken = false;
  bool is_failing = false;  // True if the sidecar has noticed that the task is broken.
  bool is_open = true;
  std::uint32_t in_flight = 0;
};

class Cluster {
 public:
  Cluster(Sort sort, std::uint64_t seed, bool stays_bad)
      : sort_(sort),
        rng_(seed),
        step_(seed % 3),
        rate_(rng_.one_in(2) ? 40 : 200),
        length_(5s + rng_.below(rng_.one_in(2) ? 20s : 4min)),
        rollout_({.steps = {500, 2500, share::kWhole}, .hold = kHold, .has_check = sort == Sort::kCheck}, now_) {
    // The new version's tasks fail up to 5 s earlier than the old version's, and recover up to 10 s later.
    const Duration start = 5s + rng_.below(40s);
    const Duration end = start + 5s + length_;
    for (auto count = 1 + rng_.below(3); count > 0; --count)
      tasks_.push_back({true, start + rng_.below(1s), stays_bad ? 24h : end + 3s + rng_.below(7s)});
    for (auto count = 2 + rng_.below(5); count > 0; --count)
      tasks_.push_back({false, start + 1s + rng_.below(4s), end + rng_.below(3s)});
  }

  void run() {
    while (rollout_.phase() != Rollout::Phase::kEnded) {
      if (!rollout_.must_set_rule()) now_ += 1s;
      if (rollout_.step() < step_) step_began_ = now_;
      if (rollout_.step() == step_) step_took_ = now_ - step_began_;
      for (Task& task : tasks_) update(task);
      count_tasks();
      if (!rollout_.must_set_rule()) serve();
      rollout_.on_snapshot(now_, {false, true, {look_}});
      if (rollout_.take_due_check(now_)) rollout_.on_check(now_, !tasks_[0].is_broken);
    }
  }

  [[nodiscard]] bool has_passed() const { return rollout_.reason() == Rollout::Reason::kDone; }
  [[nodiscard]] bool has_held_beside_outage() const { return step_took_ >= kHold + length_; }
  [[nodiscard]] bool is_rolled_back_soon_after_outage() const {
    const Duration after = step_took_ - tasks_.back().recovers_at;
    return rollout_.has_failed() && rollout_.step() == step_ && after > Duration{} && after < 1min;
  }

 private:
  share::SideSnapshot& side_of(const Task& task) { return task.is_new ? look_.new_side : look_.old_side; }
  [[nodiscard]] bool crashes() const { return sort_ == Sort::kRestarts || sort_ == Sort::kExits; }

  void update(Task& task) {
    const Duration time = now_ - step_began_;
    const bool was_broken = task.is_broken;
    task.is_broken = time >= task.fails_at && time < task.recovers_at;
    if (!task.is_broken) task.in_flight = 0;
    if (crashes()) {
      task.is_failing = task.is_broken;
      if (task.is_broken && (!was_broken || (sort_ == Sort::kRestarts && rng_.one_in(3))))
        ++side_of(task).counts.crashes;
    } else if (sort_ == Sort::kEjections) {
      const bool has_good_peer =
          std::any_of(tasks_.begin(), tasks_.end(), [](const Task& peer) { return !peer.is_broken; });
      if (task.is_new && was_broken && !task.is_failing && has_good_peer) {
        task.ejected_until = now_ + 11s;
        ++side_of(task).counts.ejections;
      }
      task.is_failing = now_ < task.ejected_until;
    } else if (sort_ != Sort::kErrors && sort_ != Sort::kHangs) {
      // The health check takes 5 s to detect the failure and 3 s to detect the recovery.
      task.is_failing = time >= task.fails_at + 5s && time < task.recovers_at + 3s;
    }
  }

  void count_tasks() {
    look_.new_side = {look_.new_side.counts};
    look_.old_side = {look_.old_side.counts};
    auto open = std::count_if(tasks_.begin(), tasks_.end(), [](const Task& task) { return !task.is_failing; });
    // To keep half of the tasks in rotation, the sidecar retains those that failed last. These are the old version's
    // tasks, at the end of `tasks_`.
    for (auto task = tasks_.rbegin(); task != tasks_.rend(); ++task) {
      const bool is_held = task->is_failing && !crashes() && 2 * open++ < std::ssize(tasks_);
      task->is_open = !task->is_failing || is_held;
      if (sort_ == Sort::kExits && task->is_broken) continue;
      share::SideSnapshot& side = side_of(*task);
      ++side.tasks;
      side.healthy += task->is_open ? 1 : 0;
      side.failing += task->is_failing ? 1 : 0;
      side.held += is_held ? 1 : 0;
      side.ejected += sort_ == Sort::kEjections && !task->is_open ? 1 : 0;
      side.in_flight += task->in_flight;
    }
    if (look_.old_side.healthy > 0)
      look_.old_side.possible = share::kWhole - (look_.new_side.healthy > 0 ? rollout_.amount() : 0);
  }

  void serve() {
    if (look_.new_side.healthy + look_.old_side.healthy == 0) return;
    for (int request = 0; request < rate_; ++request) {
      const bool is_for_new = rng_.below(share::kWhole) >= look_.old_side.possible;
      Task* task = nullptr;
      while (task == nullptr || !task->is_open || task->is_new != is_for_new) task = &tasks_[rng_.below(tasks_.size())];
      if (task->is_broken && sort_ == Sort::kHangs) {
        ++task->in_flight;
        continue;
      }
      share::Counts& counts = side_of(*task).counts;
      ++counts.requests;
      if (task->is_broken && sort_ != Sort::kHealth && sort_ != Sort::kCheck) ++counts.failures;
    }
  }

  Sort sort_;
  Rng rng_;
  std::size_t step_;
  int rate_;
  Duration length_;  // All tasks are broken simultaneously for at least this long.
  Instant now_{};
  Instant step_began_{};
  Duration step_took_{};
  Rollout rollout_;
  std::vector<Task> tasks_;
  share::SidecarSnapshot look_;
};

TEST_CASE("a shared outage neither rolls a good version back, nor counts as part of the hold") {
  const SeedRange seeds = seed_range(60);
  for (int sort = 0; sort < kSorts; ++sort) {
    for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
      Cluster cluster(static_cast<Sort>(sort), seed, false);
      cluster.run();
      INFO("sort ", sort, " seed ", seed);
      CHECK(cluster.has_passed());
      if (cluster.has_passed()) CHECK(cluster.has_held_beside_outage());
    }
  }
}

TEST_CASE("a version that stays bad after a shared outage is rolled back in that step") {
  const SeedRange seeds = seed_range(60);
  for (int sort = 0; sort < kSorts; ++sort) {
    for (std::uint64_t seed = seeds.first; seed <= seeds.last; ++seed) {
      Cluster cluster(static_cast<Sort>(sort), seed, true);
      cluster.run();
      INFO("sort ", sort, " seed ", seed);
      CHECK(cluster.is_rolled_back_soon_after_outage());
    }
  }
}

}  // namespace
}  // namespace shoal::test::shared_outage
