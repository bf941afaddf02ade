// Plans a rollout: checks that it can begin, selects its steps, and builds the traffic-splitting rule for each step. An
// "amount" is the new version's share of the requests, in hundredths of a percent.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "share/counts.h"
#include "share/limits.h"
#include "share/rule_change.h"

namespace shoal::share {

struct RolloutPlan {
  std::vector<std::uint16_t> steps;  // Lists each step's amount, in ascending order. It must not be empty.
  // Each step is watched for at least this long. Slow responses are tolerated as a cold start for up to a minute, so
  // the default is longer than that, to catch a version that stays slow.
  Duration hold = 2min;
  Duration timeout = 10min;  // A step lasts at least `hold`, and times out after `hold` plus this time.
  // The new version must receive this many requests in each step, because a smaller sample may look good by chance.
  // With the default, test/sim/rollout requires that fewer than 1 in 1,000 bad versions pass the first step.
  std::uint64_t min_requests = 200;
  Limits limits{};
  bool has_check = false;
  Counts earlier{};       // These are the old version's counts from just before the rollout.
  bool is_rerun = false;  // True if the new version already had 100% when the command started.
  bool has_old_tasks = true;
};

/// Fleet counts the healthy tasks (instances of the user's server).
struct Fleet {
  std::uint32_t new_tasks = 0;
  std::uint32_t old_tasks = 0;  // Counts only the old tasks that get requests, or would get them after a rollback.
};

/// RolloutRules derives the rules for the steps from the rule that the backend had before the rollout.
class RolloutRules {
 public:
  RolloutRules(const Rule& in_force, const Share& share, bool keeps_clients, RuleFacts facts)
      : base_(in_force), share_(share), keeps_clients_(keeps_clients), facts_(std::move(facts)) {}

  [[nodiscard]] const Share& share() const { return share_; }
  /// Returns the new version's amount before the rollout.
  [[nodiscard]] std::uint16_t amount_at_start() const;
  /// Returns the rule that gives the new version `amount`. Pass 0 for the rollback.
  [[nodiscard]] Result<Rule> with_amount(std::uint16_t amount) const;
  /// Handles another command changing the rule from `own` to `theirs` during the rollout. Returns false if the change
  /// conflicts with the rollout. A harmless change, such as adding a version at 0%, is kept in later steps.
  [[nodiscard]] bool follow(const Rule& own, const Rule& theirs);

 private:
  // Each step's rule is derived from this rule, not from the previous step's. The step to 100% drops the old version
  // from the rule, and a rollback must be able to restore it.
  Rule base_;
  Share share_;
  bool keeps_clients_;
  RuleFacts facts_;
};

/// Drops the steps below the new version's current amount. Returns why the rollout cannot begin, or an empty string.
[[nodiscard]] std::string fit_plan(RolloutPlan& plan, const RolloutRules& rules, const Fleet& fleet,
                                   std::string_view backend);

/// Returns the load per new task at `amount`, as a multiple of the load per old task before the rollout. Returns
/// nullopt unless that factor exceeds 2.
[[nodiscard]] std::optional<std::uint32_t> overload_at(std::uint16_t amount, const Fleet& fleet);

}  // namespace shoal::share
