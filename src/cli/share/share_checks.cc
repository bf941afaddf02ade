#include "cli/share/share_checks.h"

#include <algorithm>

#include "base/safe_text.h"
#include "cli/deploy/rollback_plan.h"
#include "cli/share/share_answer.h"

namespace shoal::cli {
namespace {

std::string share_command_text(const std::string& backend, const share::Share& share, const char* rest) {
  return "`shoal share " + backend + " " + share::tag_text(share) + " " + rest + "`";
}

/// Returns the algorithm of a HAProxy that cannot split the backend's requests by weights, or "" if there is none.
std::string weightless_algorithm(const admin::ShareAnswer& answer, const std::string& backend) {
  for (const admin::SidecarShares& sidecar : answer.sidecars) {
    const admin::BackendShares* const shares = backend_at(sidecar, backend);
    if (shares != nullptr && (shares->algorithm == "static-rr" || shares->algorithm == "first")) {
      return shares->algorithm;
    }
  }
  return {};
}

}  // namespace

std::vector<std::string> warnings_before(const share::Rule& change, const admin::ShareAnswer& before,
                                         const std::string& backend) {
  std::vector<std::string> warnings;
  const share::Rule rule = rule_in_force(before, backend);
  const std::string algorithm = weightless_algorithm(before, backend);
  for (const share::Share& share : change.shares) {
    if (share.amount == 0) continue;
    const std::string tag = "warning: " + share::tag_text(share);
    if (share.amount < share::kWhole && !algorithm.empty()) {
      std::string& text = warnings.emplace_back(tag + " may get far more than " + share::amount_text(share.amount));
      text.append(", because `balance ")
          .append(algorithm)
          .append("` supports only 0% and 100%; use `balance roundrobin`");
    }
    const share::Side side = rule.position_of(share);
    if (side != share::kOthers && (memory_of(before).rolled_back & share::side_bit(side)) != 0 &&
        !has_no_tasks(share, before, backend)) {
      warnings.push_back(tag +
                         " was rolled back, and this gives requests to its running tasks; unless they are mended, " +
                         share_command_text(backend, share, "0%") + " rolls it back again");
    }
  }
  return warnings;
}

std::string unused_tag_warning(const admin::ShareAnswer& before, const admin::ShareAnswer& after,
                               const std::string& backend) {
  const share::Rule last = rule_in_force(before, backend);
  const share::Rule rule = rule_in_force(after, backend);
  const std::vector<std::string> serving = serving_tags(after, backend);
  const share::Share* const whole = rule.whole();
  if (whole == nullptr || rule.has_whole_of(last) || serving.empty() || !has_no_tasks(*whole, after, backend))
    return {};
  std::string text = "warning: no task has " + share::tag_text(*whole) + ", so every running version is now on standby";
  const std::vector<std::string> served = serving_tags(before, backend);
  for (const std::string& tag : serving) {
    if (last.empty() || std::find(served.begin(), served.end(), tag) != served.end()) continue;
    text.append(", and ").append(tag).append(" gets requests again");
  }
  const std::string undo = last.whole() != nullptr ? share_command_text(backend, *last.whole(), "100%")
                                                   : share_command_text(backend, *whole, "--clear");
  return plain_text(text + "; if the tag is mistyped, " + undo + " undoes this");
}

}  // namespace shoal::cli
