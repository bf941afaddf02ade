#include "cli/tasks/task_choice.h"

#include <doctest/doctest.h>
#include <fnmatch.h>

#include <random>

#include "base/pattern.h"
#include "cli/control_text.h"

namespace shoal::cli::task_choice_test {
namespace {

using Names = std::vector<std::string>;

admin::Member member(const char* name, const char* version, const char* status = "alive", const char* role = "task") {
  admin::Member out;
  out.name = name;
  out.status.decode(status);
  out.tags = {{"role", role}, {"version", version}};
  return out;
}

admin::Server server(const std::string& node, const char* backend) {
  admin::Server out;
  out.node = node;
  out.pool = backend;
  out.server = "shoal-" + node;
  out.address = node + ":80";
  out.state = admin::ServerState::kServing;
  out.told_by = admin::ServerSource::kGossip;
  out.proxies = out.proxies_in_rotation = 1;
  return out;
}

std::vector<admin::Member> members() {
  return {member("a", "v1"),
          member("b", "v1"),
          member("c", "v2"),
          member("starting", "v1"),
          member("ended", "v1", "left"),
          member("proxy", "v1", "alive", "sidecar")};
}

TaskChoice choose(Names names, Names tags = {}, const char* backend = "") {
  SteerOptions command;
  command.wish = "drain";
  command.names = std::move(names);
  command.tags = std::move(tags);
  command.backend = backend;
  return choose_tasks(command, members(), {server("a", "web"), server("b", "api"), server("c", "web")}, {});
}

/// Sets up `shoal drain --tag version=v1` in a cluster where task "a" has version=v1 and task "c" has version=v2.
struct Drain {
  Drain() {
    command.wish = "drain";
    command.tags = {"version=v1"};
    complete_servers(servers, all);
    sidecar.backends.emplace_back().backend = "web";
  }
  [[nodiscard]] TaskChoice choice() const { return choose_tasks(command, all, servers, {sidecar}); }
  bool is_refused_with(const char* rule) {
    sidecar.backends[0].rule = rule;
    return !choice().errors.empty();
  }
  SteerOptions command;
  std::vector<admin::Member> all = {member("a", "v1"), member("c", "v2")};
  std::vector<admin::Server> servers = {server("a", "web"), server("c", "web")};
  admin::SidecarShares sidecar;
};

}  // namespace

TEST_CASE("a pattern fits what fnmatch says it fits") {
  std::mt19937 random(30);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  const auto text_of = [&random](std::string_view letters) {
    std::string out(random() % 8, ' ');
    for (char& c : out) c = letters[random() % letters.size()];
    return out;
  };
  for (int i = 0; i < 20000; ++i) {
    const std::string pattern = text_of("ab*");
    const std::string text = text_of("aab*");
    CAPTURE(pattern);
    CAPTURE(text);
    REQUIRE(fits_pattern(pattern, text) == (fnmatch(pattern.c_str(), text.c_str(), 0) == 0));
  }
}

TEST_CASE("tags choose the living tasks that have all of them, also those without a server yet") {
  CHECK(choose({}, {"version=v1"}).tasks == Names{"a", "b", "starting"});
  CHECK(choose({}, {"version=v*"}, "web").tasks == Names{"a", "c"});
  CHECK(choose({}, {"version=v1", "zone=x"}).errors ==
        Names{"there is no task with version=v1 and zone=x; `shoal servers` shows the tags"});
}

TEST_CASE("names are those of nodes or servers, and each wrong one is an error") {
  const TaskChoice good = choose({"c", "web/shoal-a", "a"});
  CHECK(good.tasks == Names{"a", "c"});
  CHECK(good.errors.empty());
  CHECK(choose({"a", "nobody", "ended", "proxy"}).errors.size() == 3);
  CHECK(choose({"a", "b"}, {}, "web").errors == Names{"\"b\" has no server in the backend web"});
}

TEST_CASE_FIXTURE(Drain, "a task without a server is in the backends of its tag; a warning names one of unknown ones") {
  command.backend = "web";
  for (const char* backends : {"api web", "web2 my-web", "(default)"}) {
    all.emplace_back(member(backends, "v1")).tags.emplace_back(admin::kBackendsTag, backends);
  }
  all.push_back(member("older", "v1"));
  CHECK(choice().tasks == Names{"a", "api web"});
  CHECK(choice().warnings.size() == 2);
  sidecar.default_backend = "api";
  CHECK(choice().tasks == Names{"a", "api web"});
  REQUIRE(choice().warnings.size() == 1);
  CHECK(choice().warnings[0].starts_with("older is skipped"));
  sidecar.default_backend = "web";
  CHECK(choice().tasks == Names{"(default)", "a", "api web"});
}

TEST_CASE_FIXTURE(Drain, "a task that is leaving can be taken out, but not put back") {
  all.push_back(member("b", "v1", "leaving"));
  CHECK(choice().tasks == Names{"a", "b"});
  command.wish = "ready";
  CHECK(choice().tasks == Names{"a"});
}

TEST_CASE_FIXTURE(Drain, "tags are refused only where tasks at 0% are all that a backend has") {
  CHECK_FALSE(is_refused_with("version=v1 0%"));
  command.tags = {"version=*"};
  CHECK_FALSE(is_refused_with("version=v1 0%"));
  command.tags = {"version=v1"};
  servers[1].proxies_in_rotation = 0;
  CHECK(is_refused_with("version=v1 0% move-clients"));
  CHECK(is_refused_with("version=v2 100%"));
  CHECK_FALSE(is_refused_with("version=v1 5%"));
  CHECK_FALSE(is_refused_with(""));
  SUBCASE("another stands by") { servers[1].proxies_standby = 1; }
  SUBCASE("they are out already") { servers[0].proxies_in_rotation = 0; }
  SUBCASE("the rule is another backend's") { sidecar.backends[0].backend = "api"; }
  SUBCASE("ready") { command.wish = "ready"; }
  CHECK_FALSE(is_refused_with("version=v1 0%"));
}

TEST_CASE("a wildcard needs the tag, and only an empty pattern stands for a missing one") {
  CHECK(has_all_tags({{"canary", ""}}, {"canary=*"}));
  CHECK_FALSE(has_all_tags({{"version", "v1"}}, {"canary=*"}));
  CHECK_FALSE(has_all_tags({}, {"canary=**"}));
  CHECK(has_all_tags({}, {"canary="}));
}

TEST_CASE("a warning names each backend that loses its last servers") {
  std::vector<admin::Server> servers = {server("a", "web"), server("b", "api"), server("c", "web")};
  CHECK(last_server_warnings(servers, {"a"}, false).empty());
  const Names warnings = last_server_warnings(servers, {"a", "b", "c"}, false);
  REQUIRE(warnings.size() == 2);
  CHECK(warnings[0].starts_with("b is the last server of the backend api"));
  CHECK(warnings[1].starts_with("these 2 tasks are the last servers of the backend web"));
  servers[2].proxies_in_rotation = 0;
  CHECK(last_server_warnings(servers, {"a"}, false).size() == 1);
  servers[2].proxies_standby = 1;
  CHECK(last_server_warnings(servers, {"a"}, false).empty());
}

TEST_CASE("a warning suggests `shoal ready` only if the tasks keep running") {
  const std::vector<admin::Server> servers = {server("a", "web"), server("b", "api"), server("c", "web")};
  const Names drained = last_server_warnings(servers, {"a", "b", "c"}, false);
  REQUIRE(drained.size() == 2);
  CHECK(drained[0].ends_with("; `shoal ready b` undoes this"));
  CHECK(drained[1].ends_with("; `shoal ready` undoes this"));
  const Names stopped = last_server_warnings(servers, {"a", "b", "c"}, true);
  REQUIRE(stopped.size() == 2);
  for (const std::string& warning : stopped) CHECK(warning.ends_with("until another is added"));
}

TEST_CASE("servers get a column of tags only if one has any, and tags stay text") {
  std::vector<admin::Server> servers = {server("a", "web"), server("unknown", "web")};
  CHECK(servers_text(servers, false).find("TAGS") == std::string::npos);
  complete_servers(servers, {member("a", "v1\x1b[2J")});
  const std::string text = servers_text(servers, false);
  CHECK(text.find("version=v1") != std::string::npos);
  CHECK(text.find("role=") == std::string::npos);
  CHECK(text.find('\x1b') == std::string::npos);
  std::vector<admin::Server> read;
  REQUIRE(admin::from_json(admin::to_json(servers), read));
  CHECK(read[0].tags == servers[0].tags);
  CHECK_FALSE(read[1].tags.has_value());
}

TEST_CASE("a task at 0% is on standby while another version runs, unless it is a backup") {
  std::vector<admin::Server> rows = {server("new", "web"), server("old", "web"), server("backup", "web")};
  rows[0].tags = admin::TagPairs{{"version", "v2"}};
  rows[1].tags = rows[2].tags = admin::TagPairs();
  rows[2].backup = 1;
  const TaskTable table(rows);
  admin::ShareAnswer shares;
  const std::vector<std::string> all = {"backup", "new", "old"};
  CHECK(tasks_on_standby("web", all, table, shares).empty());
  shares.rule = "version=v2 100%";
  CHECK(tasks_on_standby("web", all, table, shares) == std::set<std::string>{"old"});
  rows[0].proxies_in_rotation = 0;  // A maintenance has this effect.
  CHECK(tasks_on_standby("web", all, table, shares) == std::set<std::string>{"old"});
  CHECK(tasks_on_standby("web", {"backup", "old"}, table, shares).empty());
}

}  // namespace shoal::cli::task_choice_test
