#include "share/rollout_plan.h"

#include "doctest/doctest.h"

namespace shoal::share::rollout_plan_test {

Rule parsed(std::string_view text) {
  Rule rule;
  REQUIRE(parse_rule(text, rule) == "");
  return rule;
}

RolloutRules of_v2(std::string_view in_force, const RuleFacts& facts = {}) {
  return {parsed(in_force), parsed("v=2 0%").shares[0], true, facts};
}

std::string at(const RolloutRules& rules, std::uint16_t amount) { return to_text(rules.with_amount(amount).value()); }

TEST_CASE("a rollback returns to the share of 100% that the last step has ended, also after a rerun") {
  CHECK(at(of_v2("v=1 100% v=2 0%"), kWhole) == "v=2 100%");
  CHECK(at(of_v2("v=1 100% v=2 0%"), 0) == "v=1 100% v=2 0%");
  const RuleFacts facts{{}, parsed("v=1 100%").shares[0]};
  CHECK(at(of_v2("v=2 100%", facts), kWhole) == "v=2 100%");
  CHECK(at(of_v2("v=2 100%", facts), 7500) == "v=1 100% v=2 75%");
  CHECK(at(of_v2("v=2 100% v=1 0%", facts), 0) == "v=1 0% v=2 0%");
  CHECK(at(of_v2("a=1 0% b=1 0% c=1 0% d=1 0% e=1 0% v=2 100%", facts), 0).ends_with("e=1 0% v=2 0%"));
}

TEST_CASE("another's share of 0% is kept, and another's decision about the requests ends the rollout") {
  RolloutRules rules = of_v2("v=1 100%");
  for (const char* const theirs : {"", "v=1 100% v=2 0%", "v=1 100% v=2 6%", "v=1 100% v=2 5% v=3 5%"}) {
    CHECK(!rules.follow(parsed("v=1 100% v=2 5%"), parsed(theirs)));
  }
  CHECK(rules.follow(parsed("v=1 100% v=2 5%"), parsed("v=1 100% v=2 5% v=3 0%")));
  CHECK(at(rules, kWhole) == "v=3 0% v=2 100%");
  CHECK(!rules.follow(parsed("v=3 0% v=2 100%"), parsed("v=3 100%")));
  CHECK(rules.follow(parsed("v=3 0% v=2 100%"), parsed("v=3 0% v=2 100% v=4 0%")));
  CHECK(at(rules, 0) == "v=3 0% v=1 100% v=4 0% v=2 0%");
}

TEST_CASE("a rollout resumes at the present share, and needs old tasks unless that is 100%") {
  RolloutPlan plan{.steps = {500, 2500, kWhole}};
  CHECK(fit_plan(plan, of_v2(""), {0, 2}, "web").starts_with("no task with v=2 is healthy"));
  CHECK(fit_plan(plan, of_v2("v=2 25%"), {2, 0}, "web").starts_with("only tasks with v=2 serve"));
  CHECK(fit_plan(plan, of_v2("v=2 25%"), {2, 2}, "web") == "");
  CHECK((plan.steps.size() == 2 && !plan.is_rerun));
  CHECK(fit_plan(plan, of_v2("v=2 100%"), {2, 0}, "web") == "");
  CHECK((plan.steps.size() == 1 && plan.is_rerun));
}

TEST_CASE("a step that more than doubles a task's load is named") {
  CHECK(!overload_at(1000, {1, 20}));
  CHECK(overload_at(2500, {1, 20}) == 5);
  CHECK(overload_at(kWhole, {1, 20}) == 20);
}

}  // namespace shoal::share::rollout_plan_test
