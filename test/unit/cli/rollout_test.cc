#include <doctest/doctest.h>

#include <string>

#include "answers.h"
#include "cli/rollout/rollout_notes.h"
#include "cli/rollout/rollout_snapshot.h"
#include "cli/rollout/rollout_text.h"

namespace shoal::cli::rollout_test {
namespace {

struct ToV2 {
  ToV2() {
    options.backend = "web";
    REQUIRE(share::parse_tag("version=v2", options.tag).empty());
  }
  RolloutOptions options;
  admin::ShareAnswer answer = applied_share();
};

}  // namespace

TEST_CASE_FIXTURE(ToV2, "the plan has the given options, its own defaults, and the old tasks' requests so far") {
  options.min_requests = 0;
  const share::RolloutPlan plan = wanted_plan(options, answer);
  CHECK((plan.min_requests == 0 && plan.timeout == 10min && !plan.has_check));
  CHECK(plan.earlier.requests == 160);
}

TEST_CASE_FIXTURE(ToV2, "a server that several sidecars list counts once") {
  const share::Fleet fleet = fleet_of(
      options, answer, {serving("a", "web"), serving("a", "web"), serving("b", "web", "v2"), serving("c", "api")});
  CHECK((fleet.new_tasks == 1 && fleet.old_tasks == 1));
}

TEST_CASE_FIXTURE(ToV2, "a look has both sides of each sidecar that counts requests under the rule") {
  answer.sidecars[1].backends[0].is_counted = false;
  CHECK(unfit_sidecars(answer, "web").at(0).name == "b");
  const share::RolloutSnapshot look = rollout_snapshot(options, answer, answer.rule, 7);
  REQUIRE(look.sidecars.size() == 1);
  CHECK((look.is_applied && !look.is_replaced));
  CHECK((look.sidecars[0].new_side.counts.requests == 20 && look.sidecars[0].old_side.healthy == 3));
  CHECK(rollout_snapshot(options, answer, "version=v2 5%", 6).is_replaced);
  CHECK_FALSE(rollout_snapshot(options, answer, answer.rule, 8).is_applied);
}

TEST_CASE_FIXTURE(ToV2, "each note is given once, and a sidecar that has gone is named") {
  const share::RolloutPlan plan = wanted_plan(options, answer);
  RolloutNotes notes(options, plan, {1, 10});
  answer.sidecars[0].backends[0].protocol = "tcp";
  notes.note_sidecars(answer);
  CHECK(notes.take().at(0).starts_with("note: in TCP mode"));
  notes.note_sidecars(answer);
  notes.warn_of_step(0);
  CHECK(notes.take().empty());
  notes.warn_of_step(2);
  CHECK(has(notes.take().at(0), "at 100% a new task gets about 10 times the load"));
  notes.on_snapshot(answer, {});
  answer.sidecars.pop_back();
  CHECK(notes.gone_sidecars(answer).at(0) == "note: the sidecar b has gone");
  answer.lost = {"b"};
  CHECK(notes.gone_sidecars(answer).at(0).ends_with("keeps its current weights"));
}

TEST_CASE_FIXTURE(ToV2, "a line of progress has the time, the share and both sides, and only the end has a result") {
  const share::Rollout rollout(wanted_plan(options, answer), Instant{});
  RolloutNews news{"progress", 1, {}, "holding"};
  news.counts.new_side.requests = 200;
  news.counts.new_side.failures = 3;
  CHECK(rollout_line(rollout, news, 65s, false) ==
        " 1:05   25%  new 200 requests, 1.5% errors; old 0 requests: holding\n");
  const std::string json = rollout_line(rollout, news, 65s, true);
  CHECK(json.starts_with(R"({"event":"progress","elapsed_ms":65000,"step":2,"steps":3,"share":2500,)"));
  CHECK_FALSE(has(json, "result"));
  news.result = "undecided";
  CHECK(has(rollout_line(rollout, news, 65s, true), R"("result":"undecided","reason":"not_applied","serving":[]})"));
  CHECK(rollout_reason(rollout, "a: late") == "the rule is not applied everywhere (a: late)");
}

}  // namespace shoal::cli::rollout_test
