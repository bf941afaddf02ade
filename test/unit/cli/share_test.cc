#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "answers.h"
#include "cli/share/absent_sidecars.h"
#include "cli/share/share_answer.h"
#include "cli/share/share_change.h"
#include "cli/share/share_report.h"

namespace shoal::cli::share_test {
namespace {

ShareOptions change(std::string_view rule, bool clear = false) {
  ShareOptions options;
  options.backend = "web";
  options.clear = clear;
  REQUIRE(share::parse_rule(rule, options.rule).empty());
  return options;
}

}  // namespace

TEST_CASE("a sidecar is pending until it has applied the rule, and for good if it cannot") {
  admin::ShareAnswer answer = applied_share();
  CHECK(pending_sidecars(answer, "web", 7).empty());
  answer.sidecars[1].accepts_rules = false;
  const auto pending = pending_sidecars(answer, "web", 8);
  REQUIRE(pending.size() == 2);
  CHECK(to_text(pending[0]) == "a: the rule has not reached it");
  CHECK((!pending[0].is_final && pending[1].is_final));
  CHECK(why_no_rule(answer, "web").empty());
  answer.sidecars[0].error = "it does not answer";
  CHECK(why_no_rule(answer, "web").at(1) == "  a: it does not answer");
}

TEST_CASE("an absent sidecar is pending, and a command waits for it only briefly") {
  using Verdict = SidecarWait::Verdict;
  admin::ShareAnswer answer = applied_share();
  SidecarWait wait;
  CHECK(wait.judge(Instant{1h}, answer) == Verdict::kProceed);
  answer.lost = {"c"};
  const auto pending = pending_sidecars(answer, "web", 7);
  REQUIRE(pending.size() == 1);
  CHECK((pending[0].name == "c" && pending[0].is_absent));
  CHECK(wait.judge(Instant{2h}, answer) == Verdict::kWait);
  CHECK(wait.judge(Instant{2h} + SidecarWait::kLimit, answer) == Verdict::kGiveUp);
  answer.lost.clear();
  answer.sidecars[0].error = "it does not answer";
  CHECK(unreached_text(answer) == "a: it does not answer");
  answer.sidecars[0].error_kind = ErrorKind::kTooOld;
  CHECK(wait.judge(Instant{3h}, answer) == Verdict::kProceed);
}

TEST_CASE("a backend is unknown only if a sidecar has answered") {
  CHECK(is_unknown_backend(applied_share(), "api"));
  CHECK_FALSE(is_unknown_backend(applied_share(), "web"));
  CHECK_FALSE(is_unknown_backend({}, "api"));
}

TEST_CASE("a change keeps the shares that it does not name, and cannot clear the rule of the settings") {
  admin::ShareAnswer answer = applied_share();
  const std::string both = wanted_rule(change("version=v3 5%"), answer).value();
  CHECK((has(both, "version=v2 25%") && has(both, "version=v3 5%")));
  CHECK(has_shares_of(change("version=v2 25%"), answer));
  CHECK_FALSE(has_shares_of(change("version=v2 5%"), answer));
  CHECK(wanted_rule(change("version=v2 0%", true), answer).value().empty());
  CHECK(has(wanted_rule(change("version=v3 0%", true), answer).error().message, "version=v3 has no share"));
  answer.rule.clear();
  answer.sidecars[0].backends[0].is_from_settings = true;
  CHECK(has(wanted_rule(change("version=v2 0%", true), answer).error().message, "remove it there"));
}

TEST_CASE("tasks that get requests at 0% cause a warning") {
  Outcome out;
  tell_who_serves(change("version=v2 0%"), applied_share(), false, out);
  REQUIRE(out.errors.size() == 2);
  CHECK(out.errors[0].starts_with("warning: version=v2 has 0% and still gets requests"));
  CHECK(out.errors[1] == "serving now: the other tasks and version=v2");
}

TEST_CASE("a share of 100% causes a warning if no task with its tag serves") {
  Outcome mistyped;
  tell_who_serves(change("version=2 100%"), applied_share(), false, mistyped);
  REQUIRE(mistyped.errors.size() == 2);
  CHECK(mistyped.errors[0].starts_with("warning: no task with version=2 serves"));
  Outcome correct;
  tell_who_serves(change("version=v2 100%"), applied_share(), false, correct);
  CHECK(correct.errors.size() == 1);
}

TEST_CASE("the line about who serves names the sidecars that have not shown HAProxy's table") {
  admin::ShareAnswer answer = applied_share();
  answer.lost = {"c"};
  answer.sidecars[0].error = "it does not answer";
  answer.sidecars[1].backends[0].is_counted = false;
  CHECK(has(serving_text({"version=v1"}, answer, "web"), "version=v1, except perhaps at c, a, b,"));
}

TEST_CASE("the report adds up the sidecars, and shows where they differ") {
  admin::ShareAnswer answer = applied_share();
  answer.sidecars[1].backends[0].sides[1].healthy = 2;
  CHECK(share_report(answer, {}, false).out ==
        "BACKEND  TAG         WANTED  POSSIBLE  MEASURED  ERRORS  HEALTHY\n"
        "web      version=v2  25%     25%       20.0%     5.0%    1/1\n"
        "web      (others)    75%     75%       80.0%     0.0%    2..3/3\n");
  const std::string json = share_report(answer, {{"b", "late"}}, true).out;
  CHECK(has(json, R"("measured":2000,"recent_requests":40)"));
  CHECK(has(json, R"("pending":[{"name":"b","reason":"late"}]})"));
  admin::ShareAnswer read;
  REQUIRE(from_json(json, read));
  CHECK(to_json(read) == to_json(answer));
  answer.sidecars[1].backends[0].rule.clear();
  CHECK(share_report(answer, {}, false).errors == Lines{"note: backend web: b has no rule"});
}

}  // namespace shoal::cli::share_test
