#include "cli/share/share_change.h"

#include <algorithm>
#include <cstddef>

#include "cli/share/share_answer.h"

namespace shoal::cli {
namespace {

/// Removes the entry that has the same tag as `named` from the rule. Returns an error message, or "" on success.
std::string remove_share(share::Rule& rule, const share::Share& named, bool is_from_settings) {
  const std::string tag = share::tag_text(named);
  for (std::size_t i = 0; i < rule.shares.size(); ++i) {
    if (!rule.shares[i].has_tag_of(named)) continue;
    rule.shares.erase(i);
    if (!rule.empty() || !is_from_settings) return {};
    return tag + " is the only share of the rule in the sidecars' settings; remove it there";
  }
  return tag + " has no share; " + (rule.empty() ? "there is no rule" : "the rule is " + share::to_text(rule));
}

}  // namespace

Result<std::string> wanted_rule(const ShareOptions& command, const admin::ShareAnswer& answer) {
  if (command.clear && command.rule.empty()) return std::string();
  share::Rule rule = rule_in_force(answer, command.backend);
  const std::string wrong = command.clear
                                ? remove_share(rule, command.rule.shares[0], answer.rule.empty())
                                : share::apply_change(rule, command.rule, rule_facts(answer, command.backend));
  if (!wrong.empty()) return Error{1, wrong + "; nothing was changed"};
  return share::to_text(rule);
}

bool has_shares_of(const ShareOptions& command, const admin::ShareAnswer& answer) {
  const share::Rule rule = rule_in_force(answer, command.backend);
  const auto is_kept = [&rule](const share::Share& share) {
    return std::find(rule.shares.begin(), rule.shares.end(), share) != rule.shares.end();
  };
  return !command.clear && std::all_of(command.rule.shares.begin(), command.rule.shares.end(), is_kept);
}

void tell_who_serves(const ShareOptions& command, const admin::ShareAnswer& answer, bool json, Outcome& out) {
  const std::vector<std::string> serving = serving_tags(answer, command.backend);
  for (const share::Share& share : command.rule.shares) {
    const std::string tag = share::tag_text(share);
    const bool serves = std::find(serving.begin(), serving.end(), tag) != serving.end();
    if (share.amount == share::kWhole && !serves && !serving.empty()) {
      out.errors.push_back(
          "warning: no task with " + tag +
          " serves, so other versions get its requests, even those on standby; check the tag, or start its tasks");
    }
    if (share.amount > 0 || !serves) continue;
    out.errors.push_back(
        "warning: " + tag +
        " has 0% and still gets requests, because too few other tasks are healthy; start those before you stop it");
  }
  if (!json) out.errors.push_back(serving_text(serving, answer, command.backend));
}

}  // namespace shoal::cli
