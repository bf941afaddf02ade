// Tests how the router lets a running task change its routes.
#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "base/rng.h"
#include "route/added_protection.h"
#include "route/proposal.h"
#include "route/questions.h"
#include "route/router.h"
#include "support/texts.h"

namespace shoal::route::router_trials_test {
namespace {

Declaration declared(const std::string& routes, std::string_view options = {}) {
  return {routes, Options(false, options)};
}

struct Proxy {
  Proxy() {
    router.set_rules({.default_backend = "shoal", .applies_options = true, .auth_names = {"staff"}});
    router.set_knowledge({true, true});
  }

  void announce(const Declaration& declaration, std::optional<Declaration> former = {}) {
    Task task{"web", declaration, true};
    task.former = std::move(former);
    static_cast<void>(router.set_task(++now_ms, 1, task));
    settle();
  }
  void settle() {
    static_cast<void>(router.review(++now_ms));
    router.tidy(now_ms);
  }
  void start_shop(const std::string& routes) {
    static_cast<void>(router.set_task(++now_ms, 2, {"shop", declared(routes), true}));
  }
  [[nodiscard]] std::string table() const {
    std::string text;
    for (const auto& [route, target] : router.in_force())
      text += route + ">" + target.backend + "(" + target.options.text() + ")";
    return text;
  }

  Router router;
  std::int64_t now_ms = 1000;
  const Declaration old = declared("old.com", "auth=staff");
  const Declaration fresh = declared("new.com");
};

}  // namespace

TEST_CASE_FIXTURE(Proxy, "The former routes and their protection last until the trial has passed") {
  announce(old);
  announce(fresh, old);
  CHECK(table() == "new.com>web(auth=staff)old.com>web(auth=staff)");
  CHECK_FALSE(progress_of(router.facts(), {"web", fresh}).is_final);
  announce(fresh);
  CHECK(table() == "new.com>web()");
  CHECK(progress_of(router.facts(), {"web", fresh}).is_final);
}

TEST_CASE_FIXTURE(Proxy, "A failed trial leaves the routes as they were") {
  announce(old);
  const std::string before = table();
  announce(fresh, old);
  announce(old, fresh);
  announce(old);
  CHECK(table() == before);
}

TEST_CASE_FIXTURE(Proxy, "The last task's failed trial takes back the options that the other tasks have declared") {
  const Declaration hasty = declared("new.com", "timeout=5ms");
  announce(fresh);
  static_cast<void>(router.set_task(++now_ms, 2, {"web", hasty, true}));
  CHECK(table() == "new.com>web()");
  announce(hasty, fresh);
  CHECK(table() == "new.com>web(timeout=5ms)");
  announce(fresh, hasty);
  announce(fresh);
  CHECK(table() == "new.com>web()");
}

TEST_CASE_FIXTURE(Proxy, "A route that a task gives up does not pass to another service") {
  start_shop("shop.com");
  const Declaration blog = declared("shop.com/blog");
  announce(blog);
  announce(fresh, blog);
  announce(fresh);
  CHECK(progress_of(router.facts(), {"web", fresh}).unclaimed == std::vector<std::string>{"shop.com/blog"});
}

TEST_CASE_FIXTURE(Proxy, "A rejected route goes when the last task that has tried it gives it up") {
  start_shop("shop.com");
  announce(fresh);
  const std::string before = table();
  const Declaration tried = declared("new.com shop.com/blog");
  announce(tried, fresh);
  static_cast<void>(
      router.set_task(++now_ms, 3, {.backend = "web", .declaration = tried, .is_ready = true, .former = fresh}));
  announce(fresh, tried);
  announce(fresh);
  CHECK(table() != before);
  router.remove_task(3);
  settle();
  CHECK(table() == before);
}

TEST_CASE_FIXTURE(Proxy, "A former route does not strip the prefix for a wider route on trial") {
  const Declaration stripped{"a.com/v1", Options(true, "")};
  const Declaration whole = declared("a.com");
  announce(stripped);
  announce(whole, stripped);
  CHECK(table() == "a.com>web()");
  announce(stripped, whole);
  announce(stripped);
  CHECK(table() == "a.com/v1>web(strip)");
}

TEST_CASE_FIXTURE(Proxy, "A route that is given up stays while an unknown task may be serving it") {
  announce(declared("new.com old.com"));
  router.set_knowledge({true, false, now_ms + 1, Names{"web"}});
  announce(fresh, declared("new.com old.com"));
  announce(fresh);
  CHECK(progress_of(router.facts(), {"web", fresh}).leaving == std::vector<std::string>{"old.com"});
  router.set_knowledge({true, false, now_ms + 1, Names{"shop"}});
  settle();
  CHECK(table() == "new.com>web()");
}

TEST_CASE("The condition of a reload is a last word of the entry") {
  const Entry entry{{"web"}, 1, 2, {"", 0, {"o", Options(true, "auth=b")}, 4, Trial::kAdded}};
  CHECK(to_text(entry) == "web 1 2 ?a,o,4,strip%20auth%3Db");
  CHECK(parse_entry(to_text(entry)) == entry);
  CHECK(entry.is_newer_than({entry.target, 1, 2}));
  CHECK(to_text(parse_entry("web 1 2 +v,3,o,4, ?c").value()) == "web 1 2 +v,3,o,4, ?c");
  CHECK(parse_entry("web 1 2 ? ?x ?f ?aa ?a,o,x,") == Entry{{"web"}, 1, 2});
}

TEST_CASE("An added protection brings none of the other changes along, and lifts nothing") {
  const auto added = [](const Declaration& serving, const Declaration& wanted) {
    const Declaration out = with_added_protection(serving, wanted);
    return out.routes + " | " + out.options.text();
  };
  const Declaration api{"a.com/api", Options(true, "1.timeout=5s")};
  CHECK(added(api, declared("b.com a.com/api/admin", "2.auth=staff sticky=true")) ==
        "a.com/api a.com/api/admin a.com/api/api/admin | strip 1.timeout=5s 2.auth=staff 2.timeout=5s "
        "3.auth=staff 3.timeout=5s");
  CHECK(added(api, declared("b.com", "1.auth=staff")) == "a.com/api | strip 1.timeout=5s");
  CHECK(added(declared("a.com"), declared("b.com", "auth=staff")) == "a.com | auth=staff");
  CHECK(added(declared("a.com"), declared("a.com a.com/up", "auth=staff 2.auth=off")) ==
        "a.com a.com/up | 2.auth=off auth=staff");
  CHECK(added(declared("a.com", "auth=a"), declared("a.com a.com/up", "auth=b 2.auth=off")) ==
        "a.com a.com/up | 2.auth=a auth=a,b");
  CHECK(added(declared("a.com a.com/up", "2.auth=off auth=a"), declared("a.com", "auth=a")) ==
        "a.com a.com/up | 2.auth=a auth=a");
  CHECK(added(declared("a.com", "allow=10.0.0.0/8"), declared("b.com", "allow=10.1.0.0/16")) ==
        "a.com | allow=10.1.0.0/16");
  CHECK(added(declared("a.com", "allow=10.1.0.0/16"), declared("b.com", "allow=10.0.0.0/8")) ==
        "a.com | allow=10.1.0.0/16");
  CHECK(added(declared("a.com", "allow=10.0.0.0/8"), declared("b.com", "allow=11.0.0.0/8")) == "a.com | allow=nobody");
  CHECK(added(declared("a.com", "auth=a"), declared("a.com a.com/x", "auth=a 2.auth=b")) ==
        "a.com a.com/x | 2.auth=a,b auth=a");
  CHECK(added(declared("*.a.com"), declared("x.a.com", "1.auth=a")) == "*.a.com x.a.com | 2.auth=a");
  CHECK(added(declared("a.com"), declared("a.com b.com/admin c.com", "2.auth=a")) == "a.com b.com/admin | 2.auth=a");
  CHECK(added(declared("a.com"), declared("a.com b.com/admin", "1.auth=off 2.auth=a")) == "a.com | ");
  // The new worker's protected page has another path while the present routes strip another prefix.
  CHECK(added(declared("a.com"), {"a.com/api a.com/api/admin", Options(true, "2.auth=a")}) ==
        "a.com a.com/api/admin a.com/admin | 2.auth=a 3.auth=a");
  const Declaration full = declared("a.com " + std::string(230, 'b') + ".com " + std::string(230, 'c') + ".com");
  const Declaration wanted = declared("a.com a.com/admin", "2.auth=a");
  CHECK(with_added_protection(full, wanted) == wanted);
}

TEST_CASE_FIXTURE(Proxy, "A proposal changes nothing, and a final refusal comes before a wait") {
  start_shop("shop.com");
  announce(old);
  const std::string before = table();
  CHECK(refusal_of(router.facts(), {"web", fresh}).reason.empty());
  CHECK(test::contains(refusal_of(router.facts(), {"web", declared("a.com", "auth=other")}).reason, "other"));
  router.set_knowledge({false, false, now_ms});
  CHECK(refusal_of(router.facts(), {"web", fresh}).is_temporary);
  const Refusal taken = refusal_of(router.facts(), {"web", declared("new.com shop.com")});
  CHECK((test::contains(taken.reason, "shop.com") && !taken.is_temporary));
  CHECK(table() == before);
}

TEST_CASE("Any text that is read as a proposal is written in a form that is read alike") {
  const std::vector<std::string> parts = {"\n", "\n", "\n", "web", "strip", "a.com", " ", "auth=staff", "=", "%"};
  Rng rng(1);
  int accepted = 0;
  for (int round = 0; round < 20000; ++round) {
    std::string text;
    for (auto count = rng.below(9); count > 0; --count) text += parts[rng.below(parts.size())];
    const std::optional<Proposal> proposal = parse_proposal(text);
    if (!proposal) continue;
    ++accepted;
    REQUIRE(parse_proposal(to_text(*proposal)) == proposal);
  }
  CHECK(accepted > 100);
}

}  // namespace shoal::route::router_trials_test
