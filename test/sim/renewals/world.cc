#include "sim/renewals/world.h"

#include <algorithm>
#include <iterator>

namespace shoal::test::renewals {

using Kind = certificates::OrderStep::Kind;

World::World(std::uint64_t seed, Plant plant) : rng(seed), plant_(plant), proxies_(1 + rng.below(std::uint64_t{2})) {
  config_.acme.server = "https://acme-v02.api.letsencrypt.org/directory";
  for (auto& planner : proxies_) restart(planner);
}

void World::restart(std::unique_ptr<certificates::OrderPlanner>& planner) {
  planner = std::make_unique<certificates::OrderPlanner>(config_, now_ms, false);
  if (plant_ == Plant::kRestartLosesBook) book.attempts.clear();
}

void World::restart_a_proxy() { restart(proxies_[rng.below(proxies_.size())]); }

void World::hang_up_a_proxy() { proxies_[rng.below(proxies_.size())]->end_waits(); }

void World::check(bool holds, const std::string& fault_otherwise) {
  if (!holds && fault.empty()) fault = fault_otherwise;
}

const std::string& World::any_name() {
  return *std::next(holdings.wanted.begin(), static_cast<std::ptrdiff_t>(rng.below(holdings.wanted.size())));
}

void World::run_for(Duration time) {
  const std::int64_t end_ms = now_ms + to_ms(time);
  while (fault.empty() && now_ms < end_ms) {
    std::int64_t next_ms = end_ms;
    for (auto& planner : proxies_) {
      const std::int64_t at_ms = planner->must_prepare() ? now_ms : planner->next_step(now_ms, holdings, book).at_ms;
      if (at_ms <= now_ms) take_step(planner);
      next_ms = std::min(next_ms, at_ms);
    }
    now_ms = std::max(now_ms, next_ms);
    for (const auto& [name, stored] : holdings.stored) {
      if (now_ms >= stored.certificate.not_after_ms) check(false, name + " has expired");
    }
    check(authority.reached_limit.empty(), authority.reached_limit);
  }
}

void World::take_step(std::unique_ptr<certificates::OrderPlanner>& planner) {
  planner->prepare(now_ms, book);
  planner->on_prepared();
  for (const auto& [name, stored] : holdings.stored) {
    if (book.origin_of(name, stored.certificate.not_after_ms) != nullptr) continue;
    book.origins[name] = planner->origin_from(stored.certificate, config_.acme.server);
  }
  const certificates::OrderStep step = planner->next_step(now_ms, holdings, book);
  if (step.at_ms > now_ms) return;
  planner->on_begin(now_ms, step, book, rng);
  if (step.kind == Kind::kRetire) {
    holdings.stored.erase(step.name);
    return;
  }
  certificates::Certificate issued;
  certificates::OrderOutcome outcome = run_lego(step, issued);
  now_ms += to_ms(1s + rng.below(Duration(20s)));
  const bool is_killed = rng.chance_ppm(kills_ppm);
  // A proxy that is killed loses the new certificate unless it has just stored it.
  if (outcome.is_issued && (!is_killed || rng.one_in(2))) holdings.stored[step.name] = {issued};
  if (is_killed) return restart(planner);
  if (plant_ == Plant::kOutageCountsAsFailedOrder && authority.is_down) {
    outcome = {.failure = {certificates::Cause::kOther, "it has failed"}, .has_ordered = true};
  }
  planner->on_end(now_ms, step, outcome, &issued, book, rng);
}

certificates::OrderOutcome World::run_lego(const certificates::OrderStep& step, certificates::Certificate& issued) {
  const certificates::Holdings::Stored* const stored = holdings.find(step.name);
  const certificates::Certificate* const replaced =
      can_ask && step.kind != Kind::kOrder ? &stored->certificate : nullptr;
  const certificates::Advice advice = replaced == nullptr || plant_ == Plant::kAdviceIgnored
                                          ? certificates::Advice::kNone
                                          : authority.advice(now_ms, *replaced, rng);
  const bool orders = step.kind != Kind::kAsk || advice == certificates::Advice::kRenew;
  certificates::OrderOutcome outcome =
      orders ? authority.order(now_ms, step.name, replaced, issued) : certificates::OrderOutcome();
  outcome.advice = advice;
  outcome.can_ask = can_ask;
  return outcome;
}

}  // namespace shoal::test::renewals
