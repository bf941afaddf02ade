#include "status/shares/share_status.h"

#include <algorithm>
#include <string>

#include "share/rule.h"

namespace shoal::status {
namespace {

/// Returns true if HAProxy's weights and balancing algorithm give each group of tasks roughly the share of requests
/// that the rule asks for.
bool is_rule_met(const admin::BackendShares& shares) {
  const auto is_met = [](const admin::ShareSide& side) {
    const bool is_empty = side.wanted > 0 && side.possible == 0;
    return !is_empty && side.possible <= side.wanted + share::tolerance_of(side.wanted);
  };
  return shares.algorithm != "first" && std::all_of(shares.sides.begin(), shares.sides.end(), is_met);
}

}  // namespace

void measure_shares(admin::Exposition& out, std::span<const admin::BackendShares> backends) {
  using Side = const admin::ShareSide&;
  using Labels = admin::Exposition::Labels;
  const auto each_side = [backends](const auto& visit) {
    for (const admin::BackendShares& backend : backends) {
      if (!backend.exists) continue;  // A sidecar also receives rules for backends that it does not have.
      for (Side side : backend.sides) {
        visit(Labels{{"backend", backend.backend}, {"tag", side.tag.empty() ? std::string_view("others") : side.tag}},
              side);
      }
    }
  };
  out.gauge("shoal_share_wanted_ratio", "Share of the backend's requests that the rule assigns to this tag.");
  each_side([&](Labels labels, Side side) { out.ratio(labels, side.wanted, share::kWhole); });
  out.gauge("shoal_share_possible_ratio", "Share achievable with the weights of the healthy servers.");
  each_side([&](Labels labels, Side side) { out.ratio(labels, side.possible, share::kWhole); });
  out.gauge("shoal_share_healthy_tasks", "Tasks with this tag that are serving or on standby in every HAProxy.");
  each_side([&](Labels labels, Side side) { out.value(labels, side.healthy); });
  out.counter("shoal_share_requests_total", "Request attempts completed since the rule last changed.");
  each_side([&](Labels labels, Side side) { out.value(labels, side.requests); });
  out.counter("shoal_share_failures_total",
              "Request attempts that failed or were retried since the rule last changed.");
  each_side([&](Labels labels, Side side) { out.value(labels, side.failures); });
}

void add_share_findings(const admin::BackendShares& shares, std::vector<admin::Finding>& out) {
  const auto add = [&](const std::string& seen, const std::string& matters, const std::string& fix) -> admin::Finding& {
    out.push_back({"share rule of backend " + shares.backend, seen, matters, fix, admin::kWarning, shares.backend});
    return out.back();
  };
  const std::string rule = "`" + shares.rule + "`";
  if (!shares.exists) {
    // Warn only about a rule from this sidecar's own settings. A rule set by a command reaches all sidecars, and may be
    // meant for a different sidecar.
    if (shares.is_from_settings) {
      add("no task can join this backend here", rule + " has no effect", "correct the backend's name in the settings");
    }
    return;
  }
  if (!shares.waits_for.empty())
    add(shares.waits_for, rule + " is not applied everywhere yet", "").severity = admin::kInfo;
  for (const auto& [problem, fix] : shares.problems_and_fixes) {
    add(problem, "requests may fail although the bad version has 0%", fix);
  }
  for (const auto& [tag, count] : shares.rolled_back_tasks) {
    add(tag + " is rolled back, and " + std::to_string(count) + " of its tasks still " + (count == 1 ? "runs" : "run"),
        "that version gets the requests if no other task can serve",
        "stop its tasks in their service manager, or with `shoal drain --backend " + shares.backend + " --tag " + tag +
            " --stop`");
  }
  if (!shares.unjudged.empty()) {
    add(shares.unjudged + " has not passed its probation",
        "unless `shoal deploy` is still running, nothing switches back if that version fails",
        "run `shoal deploy " + shares.backend + " " + shares.unjudged + "` while the backend has requests");
  }
  for (const std::string& note : shares.notes) {
    if (is_rule_met(shares)) {
      admin::Finding& finding = add(note, "requests may not be shared exactly as " + rule + " says", "");
      finding.severity = admin::kInfo;
      finding.intended = true;
    } else {
      add(note, "requests are not shared as " + rule + " says",
          shares.is_from_settings ? "change the tasks, or the rule in the settings"
                                  : "change the tasks, or the rule with `shoal share " + shares.backend + "`");
    }
  }
}

}  // namespace shoal::status
