#include "cli/rollout/rollout_text.h"

#include <array>
#include <cstdio>

#include "base/check.h"
#include "base/json.h"
#include "cli/share/share_report.h"
#include "share/rule.h"

namespace shoal::cli {
namespace {

struct SymptomWords {
  std::string_view name;
  std::string_view verdict;
  std::string_view doubt;
};

const SymptomWords& words_for(share::Symptom symptom) {
  static constexpr std::array<SymptomWords, share::kSymptoms> kWords = {{
      {"errors", "fail significantly more requests", "fail more requests"},
      {"status_4xx", "answer significantly more requests with 4xx", "answer more requests with 4xx"},
      {"status_3xx", "answer significantly more requests with 3xx", "answer more requests with 3xx"},
      {"slow", "are much slower", "are slower"},
      {"aborts", "leave significantly more requests unfinished", "leave more requests unfinished"},
  }};
  return kWords[static_cast<std::size_t>(symptom)];
}

std::string side_text(const share::Counts& counts) {
  std::string text = std::to_string(counts.requests) + (counts.requests == 1 ? " request" : " requests");
  if (counts.requests > 0) text += ", " + percent_text(counts.failures, counts.requests) + " errors";
  if (counts.status_4xx > 0) text += ", " + percent_text(counts.status_4xx, counts.requests) + " 4xx";
  if (counts.aborts > 0) text += ", " + percent_text(counts.aborts, counts.requests) + " aborted";
  if (counts.timed > 0) text += ", " + std::to_string(counts.response_ms()) + " ms";
  return text;
}

/// Returns a text such as "the new tasks fail more requests (20.0% against 0.1%)".
std::string symptom_text(const share::Rollout& rollout, std::string_view SymptomWords::*wording) {
  const std::optional<share::Symptom> symptom = rollout.symptom();
  if (!symptom) return "the new tasks have left requests unanswered";
  const auto figure = [symptom](double value) {
    if (symptom == share::Symptom::kSlow) return std::to_string(static_cast<std::uint64_t>(value * 1000)) + " ms";
    return percent_text(static_cast<std::uint64_t>(value * 1e6), 1000000);
  };
  const auto [own, old] = rollout.judge().figures(*symptom);
  return "the new tasks " + std::string(words_for(*symptom).*wording) + " (" + figure(own) + " against " + figure(old) +
         (rollout.has_control() ? ")" : " earlier)");
}

std::string_view reason_name(const share::Rollout& rollout) {
  using Reason = share::Rollout::Reason;
  switch (rollout.reason()) {
    case Reason::kHold:
    case Reason::kAwaitsCheck: return "holding";
    case Reason::kNotApplied: return "not_applied";
    case Reason::kFewRequests: return "few_requests";
    case Reason::kCommonOutage: return "outage";
    case Reason::kAccused:
    case Reason::kInDoubt:
    case Reason::kTrial: return "in_doubt";
    case Reason::kWorse: return words_for(rollout.symptom().value_or(share::Symptom::kErrors)).name;
    case Reason::kNotHealthy:
    case Reason::kNoHealthyTask: return "unhealthy";
    case Reason::kSwitch: return "switch";
    case Reason::kCrashes: return "crashes";
    case Reason::kEjected: return "ejected";
    case Reason::kHangs: return "no_answer";
    case Reason::kCheckFailed: return "check";
    case Reason::kRefusals: return "refusals";
    case Reason::kReplaced: return "replaced";
    case Reason::kDone: return "passed";
  }
  SHOAL_UNREACHABLE();
}

std::string rollout_json(const share::Rollout& rollout, const RolloutNews& news, Duration elapsed) {
  std::string out;
  JsonWriter json(out);
  const auto count = [&json](std::string_view key, std::uint64_t n) { json.number(key, static_cast<std::int64_t>(n)); };
  json.begin_object();
  json.text("event", news.event);
  json.number("elapsed_ms", to_ms(elapsed));
  count("step", news.step + 1);
  count("steps", rollout.plan().steps.size());
  count("share", rollout.plan().steps[news.step]);
  const auto side = [&count](const std::string& prefix, const share::Counts& counts) {
    count(prefix + "requests", counts.requests);
    count(prefix + "failures", counts.failures);
    count(prefix + "aborts", counts.aborts);
    count(prefix + "status_4xx", counts.status_4xx);
    count(prefix + "status_3xx", counts.status_3xx);
    if (counts.timed > 0) count(prefix + "response_ms", counts.response_ms());
  };
  side("new_", news.counts.new_side);
  side("old_", news.counts.old_side);
  json.text("message", news.message);
  if (!news.result.empty()) {
    json.text("result", news.result);
    json.text("reason", reason_name(rollout));
    write_serving(json, news.serving);
  }
  json.end_object();
  return out + "\n";
}

}  // namespace

std::string rollout_reason(const share::Rollout& rollout, const std::string& detail) {
  using Reason = share::Rollout::Reason;
  const std::string where = rollout.is_in_trial() ? " (at " + share::amount_text(rollout.amount()) + ")" : "";
  switch (rollout.reason()) {
    case Reason::kHold: return "holding";
    case Reason::kAwaitsCheck: return "waiting for the check";
    case Reason::kNotApplied: return "the rule is not applied everywhere (" + detail + ")";
    case Reason::kNotHealthy: return "most new tasks are not healthy at some sidecar";
    case Reason::kFewRequests:
      return "too few requests to judge the new tasks (" +
             std::to_string(static_cast<std::uint64_t>(rollout.judge().requests(share::Judge::Period::kStep))) +
             " of " + std::to_string(rollout.plan().min_requests) + ", see --min-requests)";
    case Reason::kAccused: return "the new tasks are in trouble; waiting to see whether the old ones fail too" + where;
    case Reason::kCommonOutage:
      if (rollout.suspects_switch())
        return "both versions failed at 100%; seeing whether a lower share ends that" + where;
      if (!rollout.do_both_sides_fail()) return "the old tasks have failed as well; waiting for all to recover" + where;
      return "the old tasks fail as well, so this says nothing of the new ones" + where;
    case Reason::kInDoubt: return symptom_text(rollout, &SymptomWords::doubt) + ", which may not last";
    case Reason::kTrial: {
      const std::string trial =
          "at " + share::amount_text(share::Rollout::kTrialAmount) + ", to compare with the old tasks";
      return rollout.must_set_rule() ? symptom_text(rollout, &SymptomWords::doubt) + "; going on " + trial : trial;
    }
    case Reason::kWorse: return symptom_text(rollout, &SymptomWords::verdict);
    case Reason::kCrashes:
      return "new tasks have crashed (" + std::to_string(rollout.crashes()) + " in this step, see --max-crashes)";
    case Reason::kCheckFailed: return "the check has failed (" + detail + ")";
    case Reason::kRefusals:
      return "the new version's auth, allow or max_body turns most clients away (" + detail +
             "); if that is meant, switch with `shoal share`, or with `shoal deploy` without --steps";
    case Reason::kSwitch:
      return "the requests failed at 100%, and recovered at " + share::amount_text(share::Rollout::kTrialAmount) +
             "; check the new version's route options, which apply only at 100%";
    case Reason::kNoHealthyTask: return "no new task is healthy any more";
    case Reason::kEjected: return "new tasks were ejected";
    case Reason::kHangs: return "the new tasks do not answer their requests";
    case Reason::kReplaced: return "another command has changed the rule";
    case Reason::kDone: return "all steps have passed";
  }
  SHOAL_UNREACHABLE();
}

std::string rollout_line(const share::Rollout& rollout, const RolloutNews& news, Duration elapsed, bool json) {
  if (json) return rollout_json(rollout, news, elapsed);
  const auto seconds = static_cast<long>(to_ms(elapsed) / 1000);
  const std::string amount = share::amount_text(rollout.plan().steps[news.step]);
  char head[64];
  std::snprintf(head, sizeof head, "%2ld:%02ld %5s  ", seconds / 60, seconds % 60, amount.c_str());
  if (news.event != "progress" && news.event != "passed") return head + news.message + "\n";
  return head + ("new " + side_text(news.counts.new_side)) + "; old " + side_text(news.counts.old_side) + ": " +
         news.message + "\n";
}

}  // namespace shoal::cli
