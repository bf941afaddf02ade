#include "share/rule_change.h"

#include <algorithm>

namespace shoal::share {
namespace {

/// Prepares `rule` for a `change` that reduces a version's share from 100%, so that the freed requests go to
/// `previous`, the version that had 100% before. In a rule, 100% means "all remaining requests". For example, if
/// `change` is "v2 90%", this turns "v2 100%" into "v1 100%", which leaves v1 with 10% once `change` is applied.
/// Returns true if `rule` was modified.
bool restore_previous(Rule& rule, const Rule& change, const Share& previous) {
  const Share* const whole = rule.whole();
  if (whole == nullptr || change.find(*whole) == nullptr || change.wanted(kOthers) == 0) return false;
  if (rule.find(previous) != nullptr || change.find(previous) != nullptr) return false;
  rule.shares[static_cast<std::size_t>(whole - rule.shares.begin())] = {previous.tag, previous.value, kWhole};
  return true;
}

std::string change_with_room(Rule& rule, const Rule& change, const std::vector<Share>& without_tasks) {
  const auto is_spare = [&](const Share& share) {
    const auto is_it = [&share](const Share& other) { return other.has_tag_of(share); };
    return share.amount == 0 && change.find(share) == nullptr &&
           std::any_of(without_tasks.begin(), without_tasks.end(), is_it);
  };
  std::string first_error;
  for (Rule base = rule;;) {
    rule = base;
    const std::string wrong = change_rule(rule, change);
    if (wrong.empty()) return {};
    if (first_error.empty()) first_error = wrong;
    const auto* const spare = std::find_if(base.shares.begin(), base.shares.end(), is_spare);
    if (spare == base.shares.end()) return first_error;
    base.shares.erase(static_cast<std::size_t>(spare - base.shares.begin()));
  }
}

}  // namespace

std::string apply_change(Rule& rule, const Rule& change, const RuleFacts& facts) {
  // Try restoring the previous version on a copy. If the result exceeds a rule's size limits, apply the change without
  // the previous version, because a rollback must not fail.
  if (Rule restored = rule; facts.previous && restore_previous(restored, change, *facts.previous) &&
                            change_with_room(restored, change, facts.without_tasks).empty()) {
    rule = restored;
    return {};
  }
  return change_with_room(rule, change, facts.without_tasks);
}

}  // namespace shoal::share
