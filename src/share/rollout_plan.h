// Whether a rollout can begin, which steps it has, and the rule for each.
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
  std::vector<std::uint16_t> steps;  // Rising, and not empty.
  Duration hold = 2min;
  Duration timeout = 10min;          // How much longer than `hold` a step may last.
  std::uint64_t min_requests = 200;  // Of the new side, in each step.
  Limits limits{};
  bool has_check = false;
  Counts earlier{};       // The old side's, just before.
  bool is_rerun = false;  // The new side has 100% already.
  bool has_old_tasks = true;
};

/// Healthy tasks.
struct Fleet {
  std::uint32_t new_tasks = 0;
  std::uint32_t old_tasks = 0;  // That serve, or would after a rollback.
};

/// The backend's rule with the new side's share at any amount.
class RolloutRules {
 public:
  RolloutRules(const Rule& in_force, const Share& share, bool keeps_clients, RuleFacts facts)
      : base_(in_force), share_(share), keeps_clients_(keeps_clients), facts_(std::move(facts)) {}

  [[nodiscard]] const Share& share() const { return share_; }
  /// Before the rollout.
  [[nodiscard]] std::uint16_t amount_at_start() const;
  /// 0 is the rollback.
  [[nodiscard]] Result<Rule> with_amount(std::uint16_t amount) const;
  /// Somebody has changed `own`, the last rule that the rollout knows, into `theirs`. False if that is a decision about
  /// the same requests. Otherwise, as with one more share of 0%, later rules keep the change.
  [[nodiscard]] bool follow(const Rule& own, const Rule& theirs);

 private:
  Rule base_;  // Still has the share of 100% that a last step ends, for a rollback to bring it back.
  Share share_;
  bool keeps_clients_;
  RuleFacts facts_;
};

/// Leaves out the steps below the present share. Returns why the rollout cannot begin, or nothing.
[[nodiscard]] std::string fit_plan(RolloutPlan& plan, const RolloutRules& rules, const Fleet& fleet,
                                   std::string_view backend);

/// How many times the load of an old task a new one has at that amount; nothing unless it is more than twice.
[[nodiscard]] std::optional<std::uint32_t> overload_at(std::uint16_t amount, const Fleet& fleet);

}  // namespace shoal::share
