#include "share/rollout_plan.h"

#include <algorithm>

namespace shoal::share {
namespace {

/// Returns true if every share in rule `a` is unchanged in rule `b`. `own` is the version that is being rolled out. The
/// shares of other versions are ignored if they are 0% or 100% (which means "all remaining requests").
bool keeps_shares_of(const Rule& a, const Rule& b, const Share& own) {
  return std::all_of(a.shares.begin(), a.shares.end(), [&](const Share& share) {
    if (!share.has_tag_of(own) && (share.amount == 0 || share.amount == kWhole)) return true;
    return std::find(b.shares.begin(), b.shares.end(), share) != b.shares.end();
  });
}

}  // namespace

std::uint16_t RolloutRules::amount_at_start() const {
  const Share* const share = base_.find(share_);
  return share == nullptr ? 0 : share->amount;
}

Result<Rule> RolloutRules::with_amount(std::uint16_t amount) const {
  Rule change;
  change.shares.push_back({share_.tag, share_.value, amount});
  // `moves_clients` forces sticky clients off every version that gets no share. A rollback (amount 0) normally sets the
  // flag. Other steps keep it, for the sake of a version that was rolled back earlier. The step to 100% clears it,
  // because the old version then has no share either, and should keep its sticky clients.
  change.moves_clients = amount == 0 ? !keeps_clients_ : base_.moves_clients && amount < kWhole;
  Rule rule = base_;
  if (std::string wrong = apply_change(rule, change, facts_); !wrong.empty()) return Error{1, std::move(wrong)};
  return rule;
}

bool RolloutRules::follow(const Rule& own, const Rule& theirs) {
  if (!keeps_shares_of(own, theirs, share_) || !keeps_shares_of(theirs, own, share_)) return false;
  if (const Share* const whole = base_.whole(); whole != nullptr && !whole->has_tag_of(share_))
    facts_.previous = *whole;
  base_ = theirs;
  return true;
}

std::string fit_plan(RolloutPlan& plan, const RolloutRules& rules, const Fleet& fleet, std::string_view backend) {
  const std::string tag = tag_text(rules.share());
  const std::uint16_t present = rules.amount_at_start();
  if (present > plan.steps.back()) {
    return tag + " has " + amount_text(present) + " already; to go through the steps again, first set it to 0%";
  }
  if (fleet.new_tasks == 0) {
    return "no task with " + tag + " is healthy; `shoal wait --backend " + std::string(backend) + " --tag " + tag +
           " --serving 1` waits for one";
  }
  plan.is_rerun = present == kWhole;
  plan.has_old_tasks = fleet.old_tasks > 0;
  if (!plan.has_old_tasks && !plan.is_rerun) {
    return "only tasks with " + tag + " serve, so there is nothing to compare with or to roll back to";
  }
  std::erase_if(plan.steps, [present](std::uint16_t amount) { return amount < present; });
  for (const std::uint16_t amount : plan.steps) {
    if (const Result<Rule> rule = rules.with_amount(amount); !rule.ok()) return rule.error().message;
  }
  const Result<Rule> rollback = rules.with_amount(0);
  return rollback.ok() ? "" : rollback.error().message;
}

std::optional<std::uint32_t> overload_at(std::uint16_t amount, const Fleet& fleet) {
  const std::uint64_t load = std::uint64_t{amount} * fleet.old_tasks / std::max(fleet.new_tasks, 1U);
  if (load <= std::uint64_t{2} * kWhole) return std::nullopt;
  return static_cast<std::uint32_t>((load + kWhole / 2) / kWhole);
}

}  // namespace shoal::share
