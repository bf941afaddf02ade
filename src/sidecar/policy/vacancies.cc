#include "sidecar/policy/vacancies.h"

#include <algorithm>
#include <utility>

namespace shoal::sidecar {
namespace {

constexpr Duration kDeploymentGap = 10min;  // The longest between a task's end and the start of its replacement.
constexpr Duration kFirstSpillTime = 1min;
constexpr Duration kLongestSpillTime = 1h;
constexpr std::size_t kOlderVersionsMax = 8;
constexpr std::uint32_t kEveryTask = UINT32_MAX;

bool holds_place(const Candidate& server) {
  return server.intent == Intent::kServe && server.weight > 0 && server.ownership != Ownership::kTaken &&
         server.suspicion != Suspicion::kLost && server.probe != Probe::kDead;
}

/// Not just drained, restarting its worker, or out of this sidecar's reach.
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
    std::array<bool, share::kSidesMax> is_done{};
    for (bool is_largest = true;; is_largest = false) {
      share::Side next = share::kUndecided;
      for (share::Side side = 0; side < share::kSidesMax; ++side) {
        if (!is_done[side] && sides_[side].wanted > sides_[next].wanted) next = side;
      }
      if (next == share::kUndecided) break;
      is_done[next] = true;
      count_places(next, is_largest);
      fill(next, is_largest);
    }
    put_rolled_back_last();
    return lenders_;
  }

 private:
  struct Census {
    std::uint32_t wanted = 0;
    std::uint32_t present = 0;
    std::uint32_t proven = 0;  // Of those: it is no second record of another's service.
    std::uint32_t not_gone = 0;
    std::uint32_t usable = 0;
    std::uint32_t serving_newcomers = 0;
    bool may_be_rolled_back = false;
  };

  void count(const Candidate& server, const TaskOrigin& origin) {
    const share::Side side = server.group.side;
    Census& census = sides_[side];
    census.not_gone += is_gone_for_good(server) ? 0 : 1;
    if (!holds_place(server)) return;
    ++census.present;
    census.proven += server.may_open() ? 1 : 0;
    census.usable += can_fill_place(server) ? 1 : 0;
    if (census.wanted > 0) return;
    census.serving_newcomers += origin.arrival == Arrival::kAfter && server.present_weight > 0 ? 1 : 0;
    SideHistory& past = history_.sides[side];
    if (side < share::kOthers && origin.arrival == Arrival::kBefore) past.is_rolled_back = true;
    if (side < share::kOthers && origin.arrival == Arrival::kUnknown && past.since_ms != 0)
      census.may_be_rolled_back = true;
    if (side == share::kOthers && origin.arrival == Arrival::kBefore && !is_older(origin) && !older_versions_.full()) {
      older_versions_.push_back(origin.version);
    }
  }

  [[nodiscard]] bool is_older(const TaskOrigin& origin) const {
    return std::find(older_versions_.begin(), older_versions_.end(), origin.version) != older_versions_.end();
  }

  void count_places(share::Side side, bool is_largest) {
    SideHistory& past = history_.sides[side];
    const Census& census = sides_[side];
    if (!std::exchange(past.is_counted, true)) past.places = census.present + past.vacant;
    past.places = std::max(past.places, census.proven);
    if (is_largest && !inputs_.knows_all_sides && !past.was_witnessed) adopt_places(past, census.present);
    const std::uint32_t vacant = past.places - std::min(past.places, census.present);
    if (vacant > std::exchange(past.vacant, vacant)) past.shrunk_at = inputs_.now;
  }

  /// A new sidecar sees in HAProxy which places the one before it had filled.
  void adopt_places(SideHistory& past, std::uint32_t present) const {
    std::uint32_t filled = 0;
    for (share::Side side = 0; side <= share::kOthers; ++side) {
      if (!history_.sides[side].is_rolled_back) filled += sides_[side].serving_newcomers;
    }
    past.places = std::max(past.places, present + filled);
    if (filled <= sides_[share::kOthers].serving_newcomers || past.spills) return;
    past.spill(inputs_.now);
  }

  /// Those that serve already come first. Returns how many it has found.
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
        lenders_ |= static_cast<std::uint8_t>(1U << from);
        --sides_[from].usable;
        ++lent;
      }
    }
    return lent;
  }

  /// Its tasks have less than half the load of those of `to`.
  [[nodiscard]] bool can_lend(share::Side from, share::Side to) const {
    const Census& lender = sides_[from];
    return from != to && lender.usable > 0 && !lender.may_be_rolled_back && !history_.sides[from].is_rolled_back &&
           2ULL * lender.wanted * sides_[to].present < std::uint64_t{sides_[to].wanted} * lender.present;
  }

  void fill(share::Side side, bool is_largest) {
    SideHistory& past = history_.sides[side];
    const Census& census = sides_[side];
    const bool is_empty = census.present == 0 && past.places > 0 && inputs_.knows_all_sides;
    const bool is_deploying = past.successors > 0 || inputs_.now - past.shrunk_at < kDeploymentGap;
    const std::uint32_t open = is_empty && is_largest ? kEveryTask : is_deploying ? past.vacant : 0;
    const auto is_successor = [this](const TaskOrigin& origin) {
      return origin.arrival == Arrival::kAfter && !is_older(origin);
    };
    past.successors = sides_[share::kOthers].wanted == 0 ? lend(share::kOthers, side, open, is_successor) : 0;
    spill_over(side, is_largest);

    if (side == share::kOthers || !inputs_.knows_all_sides) return;
    // A share that was set before its tasks started waits for them.
    const bool is_over =
        census.not_gone == 0 && has_unnamed_ && (past.places > 0 || (is_largest && !past.was_witnessed));
    past.empty_since = is_over ? earlier(past.empty_since, inputs_.now) : kNever;
    past.has_lapsed = is_over && (past.successors > 0 || inputs_.now - past.empty_since >= kDeploymentGap);
  }

  void spill_over(share::Side side, bool is_largest) {
    SideHistory& past = history_.sides[side];
    const std::uint32_t carrying = sides_[side].present + past.successors;
    std::uint32_t open = past.vacant - std::min(past.vacant, past.successors);
    past.load = inputs_.rate * sides_[side].wanted / share::kWhole / std::max(carrying, 1U);
    // A sidecar that came after the rule cannot know whom the unnamed tasks have replaced.
    const SideHistory& unnamed = history_.sides[share::kOthers];
    const bool may_have_shrunk = is_largest && !unnamed.was_witnessed && unnamed.since_ms != 0 &&
                                 sides_[share::kOthers].wanted == 0 && older_versions_.empty();
    if (open == 0 && !may_have_shrunk) past.load_when_full = past.load;
    // It tries alone again, unless it would have more load than it has failed under.
    const bool may_retry =
        inputs_.now >= past.spills_until && (past.load_at_spill == 0 || past.load <= 1.1 * past.load_at_spill);
    if ((open == 0 && !may_have_shrunk) || may_retry) past.spills = false;
    const bool may_lack_more = carrying == 0 || (!past.was_witnessed && past.since_ms != 0);
    if (may_lack_more && open > 0 && inputs_.knows_all_sides) open = kEveryTask;

    past.spilled = 0;
    past.may_spill = false;
    for (const bool is_standby : {true, false}) {
      for (share::Side from = share::kOthers + 1; from-- > 0;) {
        const std::uint32_t most =
            from == share::kOthers && may_have_shrunk ? kEveryTask : open - std::min(open, past.spilled);
        if (most == 0 || (sides_[from].wanted == 0) != is_standby || !can_lend(from, side)) continue;
        past.may_spill = !past.spills;
        if (past.spills) past.spilled += lend(from, side, most, [](const TaskOrigin&) { return true; });
      }
    }
  }

  /// decide.h falls back on the undecided before the sides at 0%, so those that were not rolled back count as such.
  void put_rolled_back_last() {
    bool has_rolled_back = false;
    for (share::Side side = 0; side < share::kOthers; ++side) {
      has_rolled_back = has_rolled_back || (history_.sides[side].is_rolled_back && sides_[side].present > 0);
    }
    if (!has_rolled_back) return;
    for (Candidate& server : servers_) {
      share::Side& side = server.group.side;
      if (side < share::kOthers && sides_[side].wanted == 0 && !history_.sides[side].is_rolled_back)
        side = share::kUndecided;
    }
  }

  const share::Rule& rule_;
  RuleHistory& history_;
  const VacancyInputs& inputs_;
  std::span<Candidate> servers_;
  std::span<TaskOrigin> origins_;
  std::array<Census, share::kSidesMax> sides_{};
  InlineVector<std::uint32_t, kOlderVersionsMax> older_versions_;  // Unnamed, and running since before the rule.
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
