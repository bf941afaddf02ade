// Tests which options the router puts in force, and how they appear in the proxy's map and in its file.
#include <doctest/doctest.h>

#include <map>
#include <set>
#include <string>

#include "base/rng.h"
#include "route/path_guards.h"
#include "route/proxy_map.h"
#include "route/route_map.h"
#include "route/router.h"
#include "support/texts.h"

namespace shoal::route::protection_test {
namespace {

using test::contains;

struct Proxy {
  Proxy() {
    set_fixed({});
    router.set_knowledge({true, true});
  }

  void set_fixed(Routes fixed) {
    router.set_rules(
        {.fixed = std::move(fixed), .default_backend = "shoal", .applies_options = true, .auth_names = {"a", "b"}});
  }
  Grant claim(TaskId id, const std::string& routes, std::string_view pairs, const std::string& backend = "web") {
    return router.set_task(++now_ms, id, {backend, {routes, Options(false, pairs)}, true});
  }
  void stop(TaskId id) {
    router.remove_task(id);
    static_cast<void>(router.review(++now_ms));
  }
  [[nodiscard]] std::string options_of(const std::string& route) const {
    return router.in_force().at(route).options.text();
  }
  /// Returns the protection that a request without special headers has to pass.
  [[nodiscard]] std::string protection_at(const std::string& url) const {
    const Routes& routes = router.in_force();
    for (const std::string& route : routes_matching(url)) {
      if (routes.contains(route)) return routes.at(route).options.protection().text();
    }
    return "no route";
  }
  [[nodiscard]] MapEntries map() const { return proxy_map_entries(router.in_force()); }
  [[nodiscard]] std::string file() const { return map_file_text(map(), router.table(), router.demands()); }
  /// Replaces the router by one that has only the file, and has not heard from any task.
  void restart() {
    const MapFile saved = parse_map_file(file()).value();
    const Routes fixed = router.rules().fixed;
    router = Router();
    set_fixed(fixed);
    for (const auto& [route, entry] : saved.entries) router.load(route, entry);
    for (const Demands::Saved& demand : saved.demands) router.load(demand);
    router.set_knowledge({true, false, now_ms});
  }

  Router router;
  std::int64_t now_ms = 1000;
};

}  // namespace

TEST_CASE_FIXTURE(Proxy, "The stricter value applies at once, and other options wait for the old tasks") {
  claim(1, "a.com", "auth=a max_body=1M timeout=1s");
  claim(2, "a.com", "allow=10.0.0.0/8 auth=b max_body=2M sticky=true timeout=2s");
  claim(3, "a.com", "auth=off");
  CHECK(options_of("a.com") == "allow=10.0.0.0/8 auth=a,b max_body=1M sticky=true timeout=1s");
  stop(1);
  stop(3);
  CHECK(options_of("a.com") == "allow=10.0.0.0/8 auth=b max_body=2M sticky=true timeout=2s");
}

TEST_CASE_FIXTURE(Proxy, "A route in the settings strips what its tasks strip, also after a restart") {
  set_fixed({{"a.com/x", {"web", Options(false, "timeout=1s")}}});
  const auto start = [this](TaskId id, bool strips) {
    return router.set_task(++now_ms, id, {"web", {"a.com/x", Options(strips, "")}, true}).is_admitted;
  };
  CHECK(start(1, true));
  CHECK_FALSE(start(2, false));
  CHECK(options_of("a.com/x") == "strip timeout=1s");
  restart();
  CHECK(options_of("a.com/x") == "strip timeout=1s");
  const std::uint64_t before = router.changes();
  CHECK(start(2, false));
  CHECK((options_of("a.com/x") == "timeout=1s" && router.changes() > before));
}

TEST_CASE_FIXTURE(Proxy, "The copy of a redirect for a wildcard's protected path leads to the same place") {
  claim(1, "b.a.com *.a.com/admin", "1.redirect=https://c.com/* 2.auth=a");
  CHECK(options_of("b.a.com/admin") == "auth=a redirect=https://c.com/admin/*");
}

TEST_CASE_FIXTURE(Proxy, "An entry from another proxy cannot take a task's protection away") {
  claim(1, "a.com", "auth=a");
  Entry stripped = *router.table().find("a.com");
  stripped.target.options = {};
  stripped.version += 1000;
  router.merge(now_ms, "a.com", stripped);
  CHECK(options_of("a.com") == "auth=a");
}

TEST_CASE_FIXTURE(Proxy, "A route from the settings keeps its tasks' protection until a successor is ready") {
  set_fixed({{"a.com", {"web", Options(false, "timeout=1s")}}, {"b.com", {"web", Options(false, "auth=off")}}});
  claim(1, "", "auth=a timeout=2s sticky=true");
  CHECK((options_of("a.com") == "auth=a sticky=true timeout=1s" && options_of("b.com") == "sticky=true timeout=2s"));
  stop(1);
  restart();
  claim(2, "", "");
  CHECK(contains(options_of("a.com"), "auth=a"));
  router.set_knowledge({true, true});
  CHECK(options_of("a.com") == "timeout=1s");
  CHECK(file().starts_with("# shoal routes 1\n"));
}

TEST_CASE_FIXTURE(
    Proxy, "Whatever tasks come and go, each route to a task has that task's protection from protected_from on") {
  constexpr std::array<const char*, 4> kRoutes = {"a.com", "a.com b.com", "b.com a.com/x", ""};
  constexpr std::array<const char*, 5> kPairs = {"", "auth=a", "auth=b timeout=1s", "timeout=2s", "auth=off"};
  set_fixed({{"fixed.com", {"web"}}});
  Rng rng(1);
  std::map<TaskId, std::string> running;
  std::map<std::uint64_t, Routes> history;
  for (int step = 0; step < 600; ++step) {
    const auto id = static_cast<TaskId>(rng.below(4));
    const char* const pairs = kPairs.at(rng.below(kPairs.size()));
    running.erase(id);
    stop(id);
    if (rng.one_in(8)) static_cast<void>(router.remove_route(++now_ms, "b.com"));
    if (rng.one_in(2) && claim(id, kRoutes.at(rng.below(kRoutes.size())), pairs).is_admitted) {
      running[id] = Options(false, pairs).protection().value_of(kAuth);
    }
    history[router.changes()] = router.in_force();
    for (const auto& [task, name] : running) {
      if (name.empty()) continue;
      for (auto past = history.lower_bound(router.verdict(task)->protected_from); past != history.end(); ++past) {
        for (const auto& [route, target] : past->second) REQUIRE(contains(target.options.value_of(kAuth), name));
      }
    }
  }
}

TEST_CASE_FIXTURE(Proxy, "A protection that this proxy cannot apply keeps the task out, or closes the route") {
  for (const char* pairs : {"allow=nonsense", "auth", "require_later=1", "match=exact"}) {
    CHECK_FALSE_MESSAGE(claim(1, std::string_view(pairs) == "match=exact" ? "" : "a.com", pairs).is_admitted, pairs);
  }
  CHECK(claim(1, "a.com", "later=1").is_admitted);
  CHECK(claim(2, "b.com", "auth=c", "other").is_closed);
  router.merge(now_ms, "c.com", {{"third", Options(false, "require_later=1")}, 1, 1});
  CHECK(map().at("c.com/") == kClosedBackend);
  CHECK(map_lines(map_entries(router.in_force())) == "a.com/ web\nb.com/ shoal_closed\nc.com/ shoal_closed\n");
  CHECK(file().starts_with("# shoal routes 1-protected\n"));

  router.set_rules({});
  CHECK(contains(claim(3, "d.com", "allow=10.0.0.0/8", "fourth").refusal, "need `shoal proxy`"));
  CHECK(contains(claim(4, "*/x", "", "fifth").refusal, "needs `shoal proxy`"));
}

TEST_CASE_FIXTURE(Proxy, "A task is kept out if the route that it wants to protect is invalid or missing") {
  CHECK_FALSE(claim(1, "a.com a.com/admin/*", "2.auth=a").is_admitted);
  CHECK_FALSE(claim(1, "a.com a.com/admin", "3.auth=a").is_admitted);
  CHECK(claim(1, "a.com a.com/admin/*", "auth=a").is_admitted);
}

TEST_CASE_FIXTURE(Proxy, "One route can turn off any option that its service has") {
  claim(1, "a.com a.com/x", "2.redirect_from=off 2.request_header=false 2.timeout=off request_header=A:1 timeout=1s");
  CHECK(map_lines(map()) ==
        ":request_header:A:1& AWEA:AWEBMQAA\na.com/ &web&request_header=A:1&timeout=1000&\na.com/x/ web\n");
}

TEST_CASE_FIXTURE(Proxy, "Thousands of tasks with routes of their own can share a backend") {
  constexpr TaskId kTasks = 2000;
  for (TaskId id = 0; id < kTasks; ++id) claim(id, "h" + std::to_string(id) + ".com", id == 0 ? "auth=b" : "auth=a");
  const Routes& routes = router.in_force();
  CHECK((routes.size() == kTasks && routes.at("h7.com").options.text() == "auth=a,b"));
}

TEST_CASE_FIXTURE(Proxy, "Options make routes of their own, and a task cannot set shoal's internal options") {
  CHECK(
      claim(1, "a.com/x/ b.com/y", "match=exact redirect_from=c.com maintenance=hello redirect_to=evil.com").granted ==
      std::vector<std::string>{"a.com/x/[exact]", "b.com/y[exact]", "c.com/x/[exact]"});
  CHECK(map_lines(map()) == "a.com/x//? web\nb.com/y/? web\nc.com/x//? &web&redirect_to=a.com&\n");
  for (TaskId id = 0; id <= kHeaderRoutesMax; ++id) {
    const Grant verdict = claim(10 + id, "a.com", "match_header=X-A:" + std::to_string(id), "canary");
    CHECK(contains(verdict.refusal, "differ only in their headers") == (id == kHeaderRoutesMax));
  }
}

TEST_CASE_FIXTURE(Proxy, "Maintenance covers a backend's later routes, survives a restart, and is no route") {
  REQUIRE(router.set_maintenance(now_ms, "web", "<b>5% & more").empty());
  claim(1, "a.com", "");
  restart();
  CHECK(map_lines(map()) == "a.com/ &web&maintenance=%26%2360%3Bb%26%2362%3B5%25%20%26%2338%3B%20more&\n");
  CHECK_FALSE(router.remove_route(now_ms, ":web").empty());
  CHECK(contains(router.set_maintenance(now_ms, "web", std::string(Router::kMaintenanceMessageMax + 1, 'x')),
                 "too long"));
  REQUIRE(
      router.set_maintenance(now_ms, std::string(64, 'b'), std::string(Router::kMaintenanceMessageMax, 'x')).empty());
  REQUIRE(router.end_maintenance(now_ms, "web").empty());
  CHECK(map_lines(map()) == "a.com/ web\n");
}

TEST_CASE_FIXTURE(Proxy, "Only routes that compete with a differently protected one have their paths checked") {
  claim(1, "a.com/admin *.w.com/admin closed.com", "auth=a", "admin");
  claim(2, "a.com b.com whole.w.com part.w.com/x", "");
  claim(3, "", "", "shoal");
  std::string checked;
  for (const auto& [key, value] : map()) checked += contains(value, "&path_check=") ? key + " " : "";
  CHECK(checked == "*/ a.com/ part.w.com/x/ ");
}

TEST_CASE_FIXTURE(Proxy, "A route inherits each protection from the nearest route of its backend that has a value") {
  claim(1, "*.a.com x.a.com/m x.a.com/m/n/o x.a.com/m/off x.a.com/m/off/p x.a.com/mm",
        "1.allow=10.0.0.0/8 1.auth=a 2.auth=b 4.auth=off");
  claim(2, "x.a.com/m/n", "", "other");
  CHECK(options_of("x.a.com/m/n/o") == "allow=10.0.0.0/8 auth=b");
  CHECK(options_of("x.a.com/m/off/p") == "allow=10.0.0.0/8");
  CHECK(options_of("x.a.com/mm") == "allow=10.0.0.0/8 auth=a");
  CHECK(options_of("x.a.com/m/n").empty());
}

TEST_CASE_FIXTURE(Proxy, "A task can add to the protection from the settings, but only the settings can end it") {
  set_fixed({{"a.com", {"web", Options(false, "allow=10.0.0.0/8 auth=a")}},
             {"a.com/listed", {"web"}},
             {"a.com/open", {"web", Options(false, "auth=off")}}});
  claim(1, "a.com/listed a.com/open/x a.com/x", "1.auth=off 3.allow=0.0.0.0/0 3.auth=b");
  CHECK(options_of("a.com/listed") == "allow=10.0.0.0/8 auth=a");
  CHECK(options_of("a.com/open/x") == "allow=10.0.0.0/8");
  CHECK(options_of("a.com/x") == "allow=10.0.0.0/8 auth=a,b");
}

TEST_CASE_FIXTURE(Proxy, "A route inherits from a route with headers only if it requires them too") {
  claim(1, "a.com[h:1] a.com/x[g:1][h:1] a.com/x[g:1]", "1.auth=a");
  CHECK(options_of("a.com/x[g:1][h:1]") == "auth=a");
  CHECK(options_of("a.com/x[g:1]").empty());
}

TEST_CASE_FIXTURE(Proxy, "A host's route is copied to the paths that its wildcard protects or exempts") {
  claim(1, "a.w.com *.w.com/m *.w.com/m/off", "1.timeout=1s 2.auth=a 3.auth=off");
  CHECK(options_of("a.w.com") == "timeout=1s");
  CHECK(options_of("a.w.com/m") == "auth=a timeout=1s");
  CHECK(options_of("a.w.com/m/off") == "timeout=1s");
  claim(2, "b.w.com *.w.com/m *.w.com/m/off", "1.auth=b 2.auth=a 3.auth=off");
  CHECK((options_of("b.w.com/m") == "auth=a,b" && options_of("b.w.com/m/off") == "auth=b"));
  CHECK(contains(router.remove_route(now_ms, "a.w.com/m"), "ends with the route above it"));
}

TEST_CASE_FIXTURE(Proxy, "A host is protected as a whole if copies would change where its requests go") {
  claim(1, "a.w.com *.w.com/m/n", "2.auth=a");
  claim(2, "a.w.com[h:1]", "", "canary");
  CHECK((options_of("a.w.com").empty() && options_of("a.w.com/m/n[h:1]") == "auth=a"));
  claim(3, "a.w.com/m[g:1]", "", "another");
  CHECK((options_of("a.w.com") == "auth=a" && !router.in_force().contains("a.w.com/m/n")));
}

TEST_CASE_FIXTURE(Proxy, "A canary for a named host gets the protected paths of the wildcard that it narrows") {
  claim(1, "*.w.com *.w.com/m", "2.auth=a");
  claim(2, "a.w.com[h:1]", "", "canary");
  CHECK((options_of("a.w.com[h:1]").empty() && options_of("a.w.com/m[h:1]") == "auth=a"));
  CHECK_FALSE(router.in_force().contains("a.w.com/m"));
  CHECK((map().contains("canary:auth/a/") && contains(map().at("a.w.com/"), "&other_auth=")));
}

TEST_CASE_FIXTURE(Proxy, "A canary can replace the protection of a task, but not that of the settings") {
  set_fixed(
      {{"fixed.com", {"web", Options(false, "auth=a")}}, {"fixed.com[h:3]", {"own", Options(false, "auth=off")}}});
  claim(1, "a.com", "auth=a", "other");
  claim(2, "a.com[h:1] fixed.com[h:1] fixed.com[h:2]", "1.auth=off 2.auth=off 3.auth=b", "canary");
  CHECK((options_of("a.com[h:1]").empty() && options_of("fixed.com[h:3]").empty()));
  CHECK((options_of("fixed.com[h:1]") == "auth=a" && options_of("fixed.com[h:2]") == "auth=a,b"));
}

TEST_CASE_FIXTURE(Proxy, "A route cannot be removed while a route in use relies on its protection") {
  claim(1, "a.com", "auth=a");
  claim(2, "a.com[h:1]", "", "canary");
  stop(1);
  CHECK(contains(router.remove_route(++now_ms, "a.com"), "protects a.com[h:1]"));
  claim(3, "a.com[h:1]", "auth=off", "canary");
  stop(2);
  CHECK(router.remove_route(++now_ms, "a.com").empty());
}

TEST_CASE_FIXTURE(Proxy, "The number of copies is limited, and no host is left open at that limit") {
  Routes fixed;
  for (int i = 0; i < 200; ++i) {
    fixed["h" + std::to_string(i) + ".w.com"] = {"web"};
    fixed["*.w.com/p" + std::to_string(i)] = {"web", Options(false, "auth=a")};
  }
  set_fixed(fixed);
  const Routes& routes = router.in_force();
  CHECK(routes.size() <= fixed.size() + kRoutesMax);
  for (const auto& [route, target] : routes) {
    CHECK((target.options.is_protected() || routes.at(route + "/p7").options.is_protected()));
  }
}

TEST_CASE_FIXTURE(Proxy, "A page has its protection on every host and under every prefix, also after a restart") {
  set_fixed({{"fixed.com", {"web"}}});
  claim(1, "a.com a.com/m a.com/m/open b.com *.w.com * c.com/v1 c.com/m/n d.com/x",
        "2.allow=10.0.0.0/8 2.auth=a 3.auth=off 7." + std::string(kOwnStrip) + "=true");
  for (int round = 0; round < 2; ++round, restart()) {
    for (const std::string start : {"b.com", "x.w.com", "unknown.org", "c.com/v1", "fixed.com"}) {
      CAPTURE(start);
      CHECK(protection_at(start + "/m/x") == "allow=10.0.0.0/8 auth=a");
      CHECK(protection_at(start + "/m/open") == "allow=10.0.0.0/8");
      CHECK(protection_at(start + "/mm").empty());
    }
    CHECK((options_of("c.com/m/n") == "allow=10.0.0.0/8 auth=a" && options_of("d.com/x").empty()));
    CHECK(destination_of("c.com/v1/m", router.in_force().at("c.com/v1/m")) == "web/v1");
  }
}

TEST_CASE_FIXTURE(Proxy, "A route's own value decides for the page that it was written for") {
  const auto with = [this](std::string_view pairs, const std::string& url) {
    router = Router();
    set_fixed({});
    router.set_knowledge({true, true});
    claim(1, "a.com a.com/m b.com", pairs);
    return protection_at(url);
  };
  CHECK(with("1.auth=a", "b.com") == "auth=a");
  CHECK(with("1.auth=a 2.auth=off", "b.com/m").empty());
  CHECK(with("1.auth=a 3.auth=b", "b.com/m") == "auth=b");
  CHECK(with("1.auth=a 3.allow=10.0.0.0/8", "a.com") == "auth=a");
  CHECK(with("1.auth=a 3.allow=10.0.0.0/8", "b.com") == "allow=10.0.0.0/8");
  CHECK(with("1.auth=a allow=10.0.0.0/8", "b.com") == "allow=10.0.0.0/8 auth=a");
  CHECK(with("2.auth=a 3.allow=10.0.0.0/8", "b.com/m") == "allow=10.0.0.0/8 auth=a");
  CHECK(with("2.allow=10.0.0.0/8 2.auth=a 3.auth=off", "b.com/m") == "allow=10.0.0.0/8");
  CHECK(with("2.auth=a 3.auth=b", "b.com/m") == "auth=a,b");
  CHECK(with("2.auth=a auth=b", "b.com/m") == "auth=a");
  CHECK(with("2.auth=a auth=off", "b.com/m") == "auth=a");
  CHECK(with("2.allow=0.0.0.0/0 allow=10.0.0.0/8", "b.com/m") == "allow=10.0.0.0/8");
}

TEST_CASE_FIXTURE(Proxy, "A protected page of a task adds to what the settings demand of a second host") {
  set_fixed({{"b.com", {"web", Options(false, "auth=b")}}});
  claim(1, "a.com a.com/m", "2.auth=a auth=b");
  CHECK(protection_at("b.com/m") == "auth=a,b");
}

TEST_CASE_FIXTURE(Proxy, "An exemption of a second host holds only while all tasks have it") {
  claim(1, "a.com/m b.com", "1.auth=a 2.auth=off");
  CHECK(protection_at("b.com/m").empty());
  claim(2, "a.com/m b.com", "1.auth=a");
  CHECK(protection_at("b.com/m") == "auth=a");
  stop(2);
  CHECK(protection_at("b.com/m").empty());
}

TEST_CASE_FIXTURE(Proxy, "An exact page is protected under a prefix with and without a final slash") {
  claim(1, "a.com/[exact] b.com/v1", "1.auth=a 2." + std::string(kOwnStrip) + "=true");
  CHECK((protection_at("b.com/v1") == "auth=a" && protection_at("b.com/v1/") == "auth=a"));
  CHECK(protection_at("b.com/v1/x").empty());
}

TEST_CASE_FIXTURE(Proxy, "A canary of a second host keeps its requests, and gets the protection of their pages") {
  claim(1, "a.com/m b.com *.w.com", "1.auth=a");
  claim(2, "b.com[h:1] x.w.com[h:1]", "", "canary");
  for (const char* route : {"b.com/m[h:1]", "x.w.com/m[h:1]"}) {
    CHECK((router.in_force().at(route).backend == "canary" && options_of(route) == "auth=a"));
  }
  CHECK(options_of("b.com[h:1]").empty());
}

TEST_CASE_FIXTURE(Proxy, "A copy takes no requests from another backend") {
  claim(1, "a.com/x/m b.com", "1.auth=a");
  claim(2, "b.com/x", "", "other");
  CHECK((protection_at("b.com/x/m").empty() && !router.in_force().contains("b.com/x/m")));
  CHECK(router.in_force().at("b.com").ceded == std::set<std::string>{"b.com/x/m"});
}

TEST_CASE_FIXTURE(Proxy, "A route cannot be removed while it protects the pages of a route in use") {
  claim(1, "a.com b.com", "1.auth=a");
  claim(2, "b.com", "");
  stop(1);
  CHECK(contains(router.remove_route(++now_ms, "a.com"), "protects b.com"));
}

TEST_CASE_FIXTURE(Proxy, "Many hosts keep their own protections, and none is left open at the limit of copies") {
  Routes fixed;
  for (int i = 0; i < 500; ++i) {
    const std::string host = "h" + std::to_string(i) + ".com";
    fixed[host] = {"web"};
    fixed[host + "/m"] = {"web",
                          Options(false, "allow=10.0." + std::to_string(i / 250) + "." + std::to_string(i % 250))};
    if (i >= 200) continue;
    fixed["many." + host] = {"many"};
    fixed["a.com/p" + std::to_string(i)] = {"many", Options(false, "auth=a")};
  }
  set_fixed(fixed);
  const Routes& routes = router.in_force();
  CHECK(routes.size() <= fixed.size() + kRoutesMax);
  for (const auto& [route, target] : fixed) {
    const bool is_protected = routes.at(route).options.is_protected();
    CHECK((target.backend == "web" ? routes.at(route) == target
                                   : is_protected || routes.at(route + "/p7").options.is_protected()));
  }
}

TEST_CASE_FIXTURE(Proxy, "Whatever the routes, copies move no request, and an open route leads to no protected page") {
  const std::vector<std::string> hosts = {"a.com", "b.com", "*.com", "*"};
  const std::vector<std::string> paths = {"", "/m", "/n", "/m/n", "/n/m"};
  // Returns the best match for the URL, and the backend and path at which the request arrives.
  const auto follow = [](const Routes& routes, const std::string& url) -> std::pair<std::string, std::string> {
    for (const std::string& route : routes_matching(url)) {
      if (!routes.contains(route)) continue;
      const Target& target = routes.at(route);
      const std::size_t stripped = destination_of(route, target).size() - target.backend.size();
      return {route, target.backend + std::string(path_of(url).substr(stripped))};
    }
    return {};
  };
  Rng rng(1);
  int copies = 0;
  for (int round = 0; round < 100; ++round) {
    Routes fixed;
    for (int i = 0; i < 6; ++i) {
      const std::string route = hosts[rng.below(hosts.size())] + paths[rng.below(paths.size())];
      const Options options(rng.below(3) == 0, rng.below(4) == 0 ? "auth=a" : "");
      fixed[route] = target_for(route, rng.below(4) == 0 ? "other" : "web", options);
    }
    set_fixed(fixed);
    const Routes& routes = router.in_force();
    copies += static_cast<int>(routes.size() - fixed.size());
    std::set<std::string> protected_pages;
    std::set<std::string> open_pages;
    for (const std::string host : {"a.com", "b.com", "c.com", "d.org"}) {
      for (std::size_t i = 0; i < paths.size() * paths.size(); ++i) {
        const std::string url = host + paths[i / paths.size()] + paths[i % paths.size()];
        const auto [route, page] = follow(routes, url);
        const auto [written, written_page] = follow(fixed, url);
        REQUIRE(page == written_page);
        if (route.empty()) continue;
        if (fixed.at(written).options.is_protected()) protected_pages.insert(page);
        if (!routes.at(route).options.is_protected()) open_pages.insert(page);
      }
    }
    for (const std::string& page : open_pages) REQUIRE_FALSE(protected_pages.contains(page));
  }
  CHECK(copies > 20);
}

TEST_CASE("One more protected route changes no other route's entry, and the backend's guard changes last") {
  Routes routes;
  for (int i = 0; i < 100; ++i) routes[std::to_string(i) + ".a.com"] = {"web", Options(false, "auth=a")};
  std::string listed;
  for (const auto& [key, value] : proxy_map_entries(routes)) {
    listed.append("0x1 ").append(key).append(" ").append(value).append("\n");
  }
  routes.erase("7.a.com");
  routes["b.com"] = {"web", Options(false, "auth=a")};
  const std::vector<std::string> commands = map_commands("/m", listed, proxy_map_entries(routes)).value();
  CHECK(commands.size() < 10);
  CHECK(commands.back().starts_with("set map /m web:guard/ "));
}

TEST_CASE("A canonical path is what any web server might make of a path") {
  for (const char* path : {"//admin/", "/%2561DMIN", "/./admin;x", "/\\admin. ", "/admin%3f/x", "/%20admin%00x"}) {
    CHECK_MESSAGE(canonical_path(path) == "/admin", path);
  }
  CHECK(canonical_path("/Caf%c3%a9/a:b") == "/caf%C3%A9/a%3Ab");
}

}  // namespace shoal::route::protection_test
