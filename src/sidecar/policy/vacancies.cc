// Decides which idle tasks replace the serving tasks that leave a backend. A rule such as `version=v2 100%` divides the
// tasks into groups ("sides"), and gives each side a share of the requests. A side has one "place" for each task that
// it had at its largest. Tasks of a new version ("successors") fill recently vacated places at once. Other idle or
// lightly loaded tasks fill places for a while after an overload of the side, which is called "spill-over".
#include "sidecar/policy/vacancies.h"

#include <algorithm>
#include <utility>

namespace shoal::sidecar {
namespace {

// A spill-over lasts at least kFirstSpillTime. Ending it risks another overload and more failed requests, so the
// duration doubles whenever the overload returns soon. kLongestSpillTime bounds how long a spill-over can outlast the
// need for it.
constexpr Duration kFirstSpillTime = 1min;
constexpr Duration kLongestSpillTime = 1h;
constexpr std::uint32_t kEveryTask = UINT32_MAX;

bool holds_place(const Candidate& server) {
  return server.intent == Intent::kServe && server.weight > 0 && server.ownership != Ownership::kTaken &&
         server.suspicion != Suspicion::kLost && server.probe != Probe::kDead;
}

/// Returns false for a task that may come back: one that is only drained, restarting its worker, or unreachable.
bool is_gone_for_good(const Candidate& server) {
  return server.intent >= Intent::kRemove || server.ownership == Ownership::kTaken || server.probe == Probe::kDead ||
         server.cause == Cause::kKeyDeleted;
}

bool can_fill_place(const Candidate& server) {
  return holds_place(server) && passes_limits(server) && server.suspicion <= Suspicion::kSlight &&
         server.health < Health::kEjected && (server.may_open() || server.present_weight > 0);
}

class Vacancies {
 public:
  Vacancies(const share::Rule& rule, RuleHistory& history, const VacancyInputs& inputs, std::span<Candidate> servers,
            std::span<TaskOrigin> origins)
      : rule_(rule), history_(history), inputs_(inputs), servers_(servers), origins_(origins) {}

  std::uint8_t run() {
    for (share::Side side = 0; side < share::kSidesMax; ++side) sides_[side].wanted = rule_.wanted(side);
    for (std::size_t i = 0; i < servers_.size(); ++i) count(servers_[i], origins_[i]);
    has_unnamed_ = sides_[share::kOthers].usable > 0;
    if (history_.found_serving == 0) history_.found_serving = serving_;
    std::array<bool, share::kSidesMax> is_done{};
    for (bool is_largest = true;; is_largest = false) {
      share::Side next = share::kUndecided;
      for (share::Side side = 0; side < share::kSidesMax; ++side) {
        if (!is_done[side] && sides_[side].wanted > sides_[next].wanted) next = side;
      }
      if (next == share::kUndecided) break;
      is_done[next] = true;
      count_places(next, is_largest);
      add_successors(next, is_largest);
      spill_over(next, is_largest);
      update_lapse(next, is_largest);
    }
    return lenders_;
  }

 private:
  struct SideCount {
    std::uint32_t wanted = 0;
    std::uint32_t present = 0;
    // Counts the present tasks that are verified to own their address. `present` can be too high, because two task
    // records may describe the same worker.
    std::uint32_t proven = 0;
    std::uint32_t former = 0;  // Counts the present servers whose task has a second server at its new port.
    std::uint32_t not_gone = 0;
    std::uint32_t usable = 0;
    bool was_found_serving = false;  // True if a present server already got requests when this sidecar started.
  };

  void count(const Candidate& server, const TaskOrigin& origin) {
    const share::Side side = server.group.side;
    SideCount& tasks = sides_[side];
    tasks.not_gone += is_gone_for_good(server) ? 0 : 1;
    serving_ += server.present_weight > 0 ? 1 : 0;
    // The remaining counts skip unavailable servers and rolled-back versions, which cannot fill a place.
    if (!holds_place(server) || (tasks.wanted == 0 && (inputs_.rolled_back & share::side_bit(side)) != 0)) return;
    ++tasks.present;
    tasks.proven += server.may_open() ? 1 : 0;
    tasks.former += origin.is_former ? 1 : 0;
    tasks.usable += can_fill_place(server) ? 1 : 0;
    tasks.was_found_serving = tasks.was_found_serving || origin.was_found_serving;
    new_tasks_ += origin.is_new_version ? 1 : 0;
    has_found_successor_ = has_found_successor_ || (origin.is_new_version && origin.was_found_serving);
    if (tasks.wanted > 0 || server.present_weight == 0) return;
    serving_new_ += origin.is_new_version ? 1 : 0;
    serving_staged_ += side < share::kOthers ? 1 : 0;
  }

  void count_places(share::Side side, bool is_largest) {
    SideHistory& past = history_.sides[side];
    const SideCount& tasks = sides_[side];
    if (!std::exchange(past.is_counted, true)) past.places = tasks.present - tasks.former + past.vacant;
    past.places = std::max(past.places, tasks.proven);
    if (is_largest && !inputs_.knows_all_sides && !past.knows_size && inputs_.has_memory) adopt_places(past, tasks);
    const std::uint32_t vacant = past.places - std::min(past.places, tasks.present);
    if (vacant > std::exchange(past.vacant, vacant)) past.shrunk_at = inputs_.now;
  }

  /// Lets a newly started sidecar infer, from the weights in HAProxy, which places the previous sidecar had filled.
  void adopt_places(SideHistory& past, const SideCount& tasks) const {
    const std::uint32_t known_serving = tasks.present + serving_new_ + serving_staged_;
    past.places = std::max(past.places, std::min(history_.found_serving, known_serving));
    // If tasks with a share of 0% are serving, the previous sidecar had probably started a spill-over, so continue it.
    // A spill-over helps tasks that are overloaded, so some task of the side, or a successor, must have been serving
    // too. Otherwise the tasks at 0% were serving only because no other task could.
    if (!tasks.was_found_serving && !has_found_successor_) return;
    if (serving_staged_ > 0 && past.places > tasks.present && !past.spills) past.spill(inputs_.now);
  }

  /// Moves up to `most` servers from side `from` to side `to`, preferring servers that already get requests. Returns
  /// the number moved.
  template <typename Fits>
  std::uint32_t lend(share::Side from, share::Side to, std::uint32_t most, const Fits& fits) {
    std::uint32_t lent = 0;
    for (const bool must_serve : {true, false}) {
      for (std::size_t i = 0; i < servers_.size() && lent < most && sides_[from].usable > 0; ++i) {
        Candidate& server = servers_[i];
        if (server.group.side != from || origins_[i].is_lent || (must_serve && server.present_weight == 0)) continue;
        if (!can_fill_place(server) || !fits(origins_[i])) continue;
        server.group.side = to;
        origins_[i].is_lent = true;
        lenders_ |= share::side_bit(from);
        --sides_[from].usable;
        ++lent;
      }
    }
    return lent;
  }

  /// Returns true if `from` has a usable task, and its load per task is less than half that of `to`.
  [[nodiscard]] bool can_lend(share::Side from, share::Side to) const {
    const SideCount& lender = sides_[from];
    return from != to && lender.usable > 0 &&
           2ULL * lender.wanted * sides_[to].present < std::uint64_t{sides_[to].wanted} * lender.present;
  }

  void add_successors(share::Side side, bool is_largest) {
    SideHistory& past = history_.sides[side];
    const bool is_empty = sides_[side].present == 0 && past.places > 0 && inputs_.knows_all_sides;
    const bool is_deploying = past.successors > 0 || inputs_.now - past.shrunk_at < kDeploymentGap;
    // If a side has been empty for a long time, a new version takes over only once it has as many tasks as the side
    // had.
    const bool takes_over = is_empty && is_largest && (is_deploying || new_tasks_ >= past.places);
    const std::uint32_t open = takes_over ? kEveryTask : is_deploying ? past.vacant : 0;
    const std::uint32_t found =
        lend(share::kOthers, side, open, [](const TaskOrigin& origin) { return origin.is_new_version; });
    if (found < std::exchange(past.successors, found) && found < past.vacant) past.shrunk_at = inputs_.now;
  }

  /// Returns how many idle tasks may help the side if it is overloaded.
  [[nodiscard]] std::uint32_t room_to_spill(share::Side side, bool is_largest) const {
    const SideHistory& past = history_.sides[side];
    const std::uint32_t open = past.vacant - std::min(past.vacant, past.successors);
    if (!inputs_.knows_all_sides || (past.knows_size && sides_[side].present + past.successors > 0)) return open;
    // The side is empty, or may have lost tasks before this sidecar started. So allow any number of helpers if there is
    // a sign that tasks have left. An idle task of a new version is such a sign, because a deployment usually stops an
    // old task for each task that it starts.
    return open > 0 || (is_largest && new_tasks_ > past.successors) ? kEveryTask : 0;
  }

  void spill_over(share::Side side, bool is_largest) {
    SideHistory& past = history_.sides[side];
    const std::uint32_t open = room_to_spill(side, is_largest);
    past.load =
        inputs_.rate * sides_[side].wanted / share::kWhole / std::max(sides_[side].present + past.successors, 1U);
    if (open == 0) past.load_when_full = inputs_.knows_all_sides ? past.load : 0;
    // When the spill-over's time is up, test whether the side can cope alone again. Skip the test if the load has grown
    // by more than 10% since the overload, because the side would almost certainly fail.
    const bool may_retry =
        inputs_.now >= past.spills_until && (past.load_at_spill == 0 || past.load <= 1.1 * past.load_at_spill);
    if (open == 0 || may_retry) past.spills = false;

    past.spilled = 0;
    past.may_spill = false;
    for (const bool is_standby : {true, false}) {
      for (share::Side from = share::kOthers + 1; from-- > 0 && past.spilled < open;) {
        if ((sides_[from].wanted == 0) != is_standby || !can_lend(from, side)) continue;
        past.may_spill = !past.spills;
        if (past.spills) past.spilled += lend(from, side, open - past.spilled, [](const TaskOrigin&) { return true; });
      }
    }
  }

  void update_lapse(share::Side side, bool is_largest) {
    if (side == share::kOthers || !inputs_.knows_all_sides) return;
    SideHistory& past = history_.sides[side];
    // A share that was set before its tasks started must not expire while it waits for them.
    const bool had_tasks = past.places > 0 || (is_largest && !past.knows_size);
    const bool is_abandoned =
        had_tasks && sides_[side].not_gone == 0 && has_unnamed_ && !inputs_.has_inactive_task(side);
    past.lapse.update(inputs_.now, {.is_abandoned = is_abandoned,
                                    .is_partial = sides_[side].wanted != share::kWhole,
                                    .has_new_version = new_tasks_ > 0,
                                    .has_successors = past.successors > 0});
  }

  const share::Rule& rule_;
  RuleHistory& history_;
  const VacancyInputs& inputs_;
  std::span<Candidate> servers_;
  std::span<TaskOrigin> origins_;
  std::array<SideCount, share::kSidesMax> sides_{};
  std::uint32_t new_tasks_ = 0;  // Counts the tasks whose version appeared after the rule was set.
  // These count the servers that currently get requests: in total, of a new version, and of a version set to 0%.
  std::uint32_t serving_ = 0;
  std::uint32_t serving_new_ = 0;
  std::uint32_t serving_staged_ = 0;
  bool has_found_successor_ = false;  // True if a new version's server already got requests when this sidecar started.
  bool has_unnamed_ = false;
  std::uint8_t lenders_ = 0;
};

}  // namespace

void SideHistory::spill(Instant now) {
  const bool is_soon = now - spills_until < kDeploymentGap;
  spill_time = std::clamp(is_soon ? 2 * spill_time : Duration{}, kFirstSpillTime, kLongestSpillTime);
  spills_until = now + spill_time;
  load_at_spill = load;
  spills = true;
  may_spill = false;
}

std::uint8_t fill_vacancies(const share::Rule& rule, RuleHistory& history, const VacancyInputs& inputs,
                            std::span<Candidate> servers, std::span<TaskOrigin> origins) {
  SHOAL_ASSERT(servers.size() == origins.size());
  return Vacancies(rule, history, inputs, servers, origins).run();
}

}  // namespace shoal::sidecar
