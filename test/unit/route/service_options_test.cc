#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "route/router.h"

namespace shoal::route::service_options_test {
namespace {

Target web(std::string_view options = {}) { return {"web", Options::from_text(options)}; }

struct Proxy {
  Proxy() { router.set_knowledge({true, true}); }

  void fix(Routes fixed) { router.set_rules({.fixed = std::move(fixed), .applies_options = true}); }
  void start(TaskId id, const std::string& routes, std::string_view options) {
    router.set_task(++now_ms, id, {"web", {routes, Options::from_text(options)}, true});
    static_cast<void>(router.review(now_ms));
  }
  [[nodiscard]] std::string of(const std::string& route) const { return router.in_force().at(route).options.text(); }

  Router router;
  std::int64_t now_ms = 1000;
};

}  // namespace

TEST_CASE_FIXTURE(Proxy, "A route in the settings has its service's limits and headers, unless it says otherwise") {
  fix({{"b.com", web()},
       {"c.com", web("max_body=off response_header=B:2")},
       {"d.com", web("response_header=off")},
       {"o.com", {"other"}}});
  start(1, "a.com", "add_slash=true max_body=1K plain_http=true response_header=A:1");
  CHECK(of("b.com") == "max_body=1K response_header=A:1");
  CHECK(of("c.com") == "response_header=A:1,B:2");
  CHECK(of("d.com") == "max_body=1K");
  CHECK(of("o.com") == "");
  router.remove_task(1);
  CHECK(of("b.com") == "max_body=1K response_header=A:1");
}

TEST_CASE_FIXTURE(Proxy, "A route has the options of the wider routes of its backend, and each header only once") {
  fix({{"*.a.com", web("timeout=5s")}, {"x.a.com/up/more", web("strip")}, {"x.a.com/up/shop", {"shop"}}});
  start(1, "x.a.com x.a.com/up x.a.com/up/deep", "2.max_body=1G max_body=1K response_header=%2BA:1");
  const std::string header = Options::from_text("response_header=%2BA:1").text();
  CHECK(of("x.a.com") == "max_body=1K " + header + " timeout=5s");
  CHECK(of("x.a.com/up/deep") == of("x.a.com"));
  CHECK(of("x.a.com/up/more") == "strip max_body=1G " + header + " timeout=5s");
  CHECK(of("x.a.com/up/shop") == "");
}

TEST_CASE_FIXTURE(Proxy, "A route that answers passes nothing on") {
  fix({{"a.com", web("respond=200 response_header=Content-Type:text/html")}, {"a.com/api", web()}});
  CHECK(of("a.com/api") == "");
}

TEST_CASE_FIXTURE(Proxy, "A route that is left behind follows its service when the old tasks have stopped") {
  fix({});
  start(1, "a.com old.com", "max_body=1K response_header=A:1");
  start(2, "a.com", "max_body=1M response_header=A:2");
  CHECK(of("old.com") == "max_body=1K response_header=A:1");
  router.remove_task(1);
  CHECK(of("old.com") == "max_body=1M response_header=A:2");
}

TEST_CASE_FIXTURE(Proxy, "Inherited headers never make a route too long for HAProxy's map") {
  const std::string value(Options::kPairsSizeMax - 100, 'v');
  fix({{"a.com", web("max_body=1K response_header=A:" + value)}, {"a.com/x", web("response_header=B:" + value)}});
  CHECK(of("a.com/x") == "max_body=1K response_header=B:" + value);
  CHECK(router.in_force().at("a.com/x").lacks_headers);
}

TEST_CASE_FIXTURE(Proxy, "A long header that a route repeats takes no room from the other inherited headers") {
  const std::string header = "response_header=A:" + std::string(Options::kPairsSizeMax - 100, 'v');
  fix({{"a.com", web("request_header=B:1 " + header)}, {"a.com/x", web(header)}});
  CHECK(of("a.com/x") == "request_header=B:1 " + header);
  CHECK_FALSE(router.in_force().at("a.com/x").lacks_headers);
}

TEST_CASE_FIXTURE(Proxy, "Inherited headers do not close a route that strips its prefix or answers") {
  const std::string wide = "request_header=A:" + std::string(300, 'v');
  const std::string own = "response_header=B:" + std::string(Options::kPairsSizeMax - 100, 'v');
  fix({{"a.com", web(wide)}, {"a.com/x", web("strip " + own)}, {"a.com/y", web("respond=404 " + own)}});
  CHECK(of("a.com/y") == "respond=404 " + own);
  CHECK(of("a.com/x") == "strip " + wide + " " + own);
}

}  // namespace shoal::route::service_options_test
