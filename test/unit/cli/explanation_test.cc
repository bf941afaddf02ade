#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "answers.h"
#include "cli/explain/explanation.h"

namespace shoal::cli::explanation_test {

TEST_CASE("any name of a server finds its events and its routes") {
  const std::vector all = {serving("web-1", "web"), serving("api-1", "api")};
  const std::vector<ShownEvent> events = {{{{"node", "web-1", true}, {"load", "1.5", false}}},
                                          {{{"node", "api-1", true}}}};
  const admin::RouteList routes{{{"a.com", "web", false, "tasks", shoal::admin::RouteState::kActive},
                                 {"b.com", "api", false, "tasks", shoal::admin::RouteState::kActive}}};
  for (const char* name : {"web-1", "web/shoal-web-1", "web-1:80"}) {
    const Explanation found = explanation_of(name, all, events);
    const std::string text = tell_explanation(found, routes, {}).out;
    CHECK(text.starts_with("web-1 in backend web: serving, in rotation in 1 of 1 connected HAProxies\n"));
    CHECK((has(text, "  route    a.com\n") && !has(text, "b.com")));
    const std::string json = tell_explanation(found, routes, {.json = true}).out;
    CHECK(has(json, R"(}],"routes":[{"route":"a.com",)"));
    CHECK(has(json, R"(}],"events":[{"node":"web-1","load":1.5}]})"));
  }
  CHECK(explanation_of("web-2", all, events).is_empty());
  CHECK(nothing_to_explain("web-2", all).errors.at(0).ends_with("did you mean web-1?"));
}

TEST_CASE("a member without a server is explained by its tags") {
  const std::vector members = {living("a", {{"role", "task"}, {"state", "starting"}}), living("b", {})};
  CHECK(why_no_server("a", members).text.starts_with("its worker is not ready yet"));
  CHECK(why_no_server("b", members).text.ends_with("but not a task"));
  CHECK(why_no_server("c", members).text.empty());
  const Explanation found{.name = "a", .why = {"it starts"}};
  CHECK(tell_explanation(found, {}, {}).out == "a has no server now\n  why      it starts\n\nno recent events\n");
  CHECK(tell_explanation(found, {}, {.json = true}).out == "{\"servers\":[],\"reason\":\"it starts\",\"events\":[]}\n");
}

}  // namespace shoal::cli::explanation_test
