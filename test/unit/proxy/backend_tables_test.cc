#include "proxy/backend_tables.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace shoal::proxy::backend_tables_test {
namespace {

struct Tables {
  static void keep_line(void* self, std::string_view line) { static_cast<Tables*>(self)->logged.emplace_back(line); }
  static std::int64_t wall_clock() { return 0; }

  void add_route(std::string_view name, const std::string& backend) { REQUIRE(router.load(name, {{backend}, 1, 1})); }
  std::vector<admin::Finding> findings() {
    tables.set_loaded_lines(settings.proxy.lines);
    std::vector<admin::Finding> out;
    tables.find_trouble(out);
    return out;
  }

  config::Config settings;
  std::vector<std::string> logged;
  Log log{LogLevel::kInfo, LogFormat::kText, &keep_line, this, &wall_clock};
  route::Router router;
  BackendTables tables{settings, log, router};
};

}  // namespace

TEST_CASE_FIXTURE(Tables, "A table is unused until a route or one of the user's rules leads to its backend") {
  settings.proxy.lines["backend.admni"] = "balance random";
  settings.haproxy.by_backend["admni"] = {"check", config::PoolMembers{}, {}, false};
  settings.haproxy.backend_shares = {{"admni", "v=2 5%"}};
  add_route("a.com", "admin");
  const admin::Finding finding = findings().at(0);
  CHECK(finding.seen.starts_with("its settings (lines, members, server_options, eject, share) are unused"));
  CHECK(finding.fix.ends_with("did you mean admin?"));
  SUBCASE("a route") { add_route("b.com", "admni"); }
  SUBCASE("a rule") { settings.proxy.lines["frontend"] = "use_backend admni if TRUE"; }
  CHECK(findings().empty());
}

TEST_CASE_FIXTURE(Tables, "It is an error if a route has lost the lines of the backend that is named after it") {
  settings.proxy.lines["backend.a.com"] = "http-request auth";
  add_route("a.com", "web");
  CHECK(findings().at(0).severity == admin::kError);
  settings.proxy.lines["backend.web"] = "# The same rule.\nhttp-request   auth";
  CHECK(findings().at(0).severity == admin::kWarning);
}

TEST_CASE_FIXTURE(Tables, "An open route below a restricted one is a bypass, but not one beside the default route") {
  settings.proxy.lines["backend.admin"] = "http-request deny";
  add_route("*", "admin");
  add_route("a.com/api", "api");
  CHECK(findings().empty());
  add_route("a.com", "admin");
  CHECK(findings().at(0).about == "a.com/api");
}

TEST_CASE_FIXTURE(Tables, "An unused table is logged once, after its tasks have had time to start") {
  settings.haproxy.by_backend["web"].eject = true;
  for (int second = 0; second < 20; ++second) {
    tables.poll(Instant{} + second * 1s);
    CHECK(logged.size() == (second < 4 ? 0 : 1));
  }
}

}  // namespace shoal::proxy::backend_tables_test
