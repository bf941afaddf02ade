#include "route/mixed_backends.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace shoal::route::mixed_backends_test {
namespace {

/// Gives the backend `web` one task for each list of routes in `declarations`. If the backend is then mixed (no route
/// is common to all its tasks), returns the description of its tasks. Otherwise returns "".
std::string verdict_on(const std::vector<std::string>& declarations, const Routes& fixed = {}) {
  std::vector<Task> tasks = {{"other", {"other.test"}, true}};
  for (const std::string& routes : declarations) tasks.push_back({"web", {routes}, true});
  std::vector<const Task*> pointers;
  pointers.reserve(tasks.size());
  for (const Task& task : tasks) pointers.push_back(&task);
  const std::vector<MixedBackend> mixed = find_mixed_backends(pointers, fixed);
  REQUIRE(mixed.size() <= 1);
  return mixed.empty() ? "" : describe_tasks(mixed.front());
}

}  // namespace

TEST_CASE("A backend is mixed if no route is common to all its tasks") {
  CHECK(verdict_on({"a.test", "b.test", "a.test"}) == "2 tasks have a.test; 1 task has b.test");
  CHECK(verdict_on({"a.test/x", "a.test"}) == "1 task has a.test; 1 task has a.test/x");
  CHECK_FALSE(verdict_on({"a.test", "a.test b.test", "c.test"}).empty());
  CHECK_FALSE(verdict_on({"a.test b.test", "b.test c.test", "c.test a.test"}).empty());
}

TEST_CASE("A release that moves to another host and redirects the old one does not mix a backend") {
  const Task before{"web", {"a.test"}, true};
  const Task after{"web", {"b.test", Options(false, "redirect_from=a.test")}, true};
  CHECK(find_mixed_backends({&before, &after}, {}).empty());
}

TEST_CASE("A release that adds, drops, reorders or respells a route does not mix a backend") {
  CHECK(verdict_on({"b.test", "a.test b.test"}).empty());
  CHECK(verdict_on({"a.test c.test", "b.test c.test", "c.test"}).empty());
  CHECK(verdict_on({"a.test b.test", "b.test a.test"}).empty());
  CHECK(verdict_on({"a.test", "A.test."}).empty());
  CHECK(verdict_on({"", ""}).empty());
}

TEST_CASE("A task without a route shares only the routes that the settings lead to its backend") {
  CHECK(verdict_on({"a.test", ""}) == "1 task has no route; 1 task has a.test");
  CHECK(verdict_on({"a.test", ""}, {{"a.test", {"web"}}}).empty());
  CHECK_FALSE(verdict_on({"a.test", ""}, {{"a.test", {"other"}}, {"b.test", {"web"}}}).empty());
  CHECK_FALSE(verdict_on({"a.test", "b.test"}, {{"a.test", {"web"}}, {"b.test", {"web"}}}).empty());
}

TEST_CASE("The description of a mixed backend stays short") {
  CHECK(verdict_on({"a.test b.test c.test d.test e.test f.test", "g.test"}) ==
        "1 task has a.test, b.test, c.test, d.test and 2 more; 1 task has g.test");
  std::vector<std::string> many(10'000);
  for (std::size_t i = 0; i < many.size(); ++i) many[i] = "h" + std::to_string(i) + ".test";
  const std::string text = verdict_on(many);
  CHECK(text.size() < 300);
  CHECK(text.ends_with("further tasks have other routes"));
}

}  // namespace shoal::route::mixed_backends_test
