#include "config/environment.h"

#include <doctest/doctest.h>

namespace environment_test {

using namespace shoal::config;

namespace {
struct Read {
  std::vector<Given> given;
  std::vector<Problem> problems;
  std::vector<Problem> warnings;
};
Read read(const std::vector<std::string>& variables) {
  Read out;
  load_environment(variables, out.given, out.problems, out.warnings);
  return out;
}
}  // namespace

TEST_CASE("a variable sets its setting; other programs' variables are not looked at") {
  const Read out =
      read({"PATH=/bin", "SHOAL_TASK_WEIGHT=7", "SHOAL_GOSSIP_JOIN=a, b", "XSHOAL_TASK_WEIGHT=8", "SHOAL_"});
  CHECK(out.problems.empty());
  CHECK(out.warnings.empty());
  REQUIRE(out.given.size() == 2);
  CHECK(out.given[0].setting->key == "task.weight");
  CHECK(out.given[0].words == Words{"7"});
  CHECK(to_text(out.given[0].origin) == "env SHOAL_TASK_WEIGHT");
  CHECK(out.given[1].words == Words{"a", "b"});
}

TEST_CASE("the value is all behind the first equals sign, and an empty one is none") {
  const Read out = read({"SHOAL_NODE_TAGS=zone=a,rack=b=c", "SHOAL_TASK_BACKEND="});
  REQUIRE(out.given.size() == 1);
  CHECK(out.given[0].words == Words{"zone=a", "rack=b=c"});
}

TEST_CASE("entries that have probably become one value get a warning, and keep their meaning") {
  for (const char* variable :
       {"SHOAL_TAG=version=v2 zone=a", "SHOAL_NODE_TAGS=a=1,b=2;c=3", "SHOAL_WORKER_ENV=A=1 B=secret",
        "SHOAL_WORKER_ENV=A=1\nB_2=secret", "SHOAL_ROUTE_OPTION=request_header=X-A: secret, oauth=1",
        "SHOAL_ROUTE_OPTION=response_header=X-A: 1,a.test/up timeout=5m", "SHOAL_ROUTE_OPTION=request_header=X-A: 1;maxbody=1k"}) {
    CAPTURE(variable);
    const Read out = read({variable});
    REQUIRE(out.warnings.size() == 1);
    CHECK(out.warnings[0].text.find("inside") != std::string::npos);
    CHECK(out.warnings[0].text.find("secret") == std::string::npos);
    CHECK(out.given.size() == 1);
  }
  for (const char* variable :
       {"SHOAL_TAG=version=v2, zone=a", "SHOAL_TAG=team=shop and blog", "SHOAL_WORKER_ENV=JAVA_OPTS=-Xmx1g -DA=1",
        "SHOAL_WORKER_ENV=DSN=host=db user=app", R"(SHOAL_WORKER_ENV=["ARGS=run DEBUG=1"])",
        "SHOAL_ROUTE_OPTION=allow=10.0.0.0/8,10.1.0.0/16 auth=staff",
        "SHOAL_ROUTE_OPTION=redirect_from=a.test,b.test auth=staff",
        "SHOAL_ROUTE_OPTION=response_header=X-A: a.test,b.test\nauth=staff",
        "SHOAL_ROUTE_OPTION=response_header=Set-Cookie: a=b; path=/; max-age=60, allow=10.0.0.0/8"}) {
    CAPTURE(variable);
    CHECK(read({variable}).warnings.empty());
  }
}

TEST_CASE("route options that have probably lost or misplaced a protection are refused") {
  for (const char* variable : {"SHOAL_ROUTE_OPTION=request_header=X-A: secret, alow=10.0.0.0/8",
                               "SHOAL_ROUTE_OPTION=response_header=X-A: 1 atuh=staff",
                               "SHOAL_ROUTE_OPTION=auth=staff,request_header=X-A: secret,a.test/health auth=off",
                               "SHOAL_ROUTE_OPTION=response_header=X-A: 1; a.test allow=127.0.0.0/8"}) {
    CAPTURE(variable);
    const Read out = read({variable});
    REQUIRE(out.problems.size() == 1);
    CHECK(out.problems[0].text.find("inside") != std::string::npos);
    CHECK(out.problems[0].text.find("secret") == std::string::npos);
  }
}

TEST_CASE("the worker's command is a JSON array") {
  const Read out = read({R"(SHOAL_WORKER_COMMAND=["./server","a,b"])"});
  REQUIRE(out.given.size() == 1);
  CHECK(out.given[0].words == Words{"./server", "a,b"});
  const Read bad = read({"SHOAL_WORKER_COMMAND=./server"});
  CHECK(bad.given.empty());
  REQUIRE(bad.problems.size() == 1);
  CHECK(bad.problems[0].text.find("env SHOAL_WORKER_COMMAND: worker.command = [\"./server\"]: is not a JSON array") ==
        0);
}

TEST_CASE("a variable that nearly has a setting's name is an error, which names the right one and hides the value") {
  const std::string key = "ISIjJCUmJygpKissLS4vMA==";
  const std::pair<std::string, std::string> rows[] = {
      {"SHOAL_REQUIRE_TOKENS=enabled", "SHOAL_REQUIRE_TOKEN"},
      {"SHOAL_TRUST_REQUIRED_TOKENS=true", "SHOAL_TRUST_REQUIRE_TOKEN"},
      {"SHOAL_PROXY_REQUIRE_TOKEN=true", "SHOAL_TRUST_REQUIRE_TOKEN"},
      {"SHOAL_ROUTES=a.test", "SHOAL_ROUTE"},
      {"SHOAL_ROUTE_OPTS=auth=staff", "SHOAL_ROUTE_OPTION"},
      {"SHOAL_BAKEND=a", "SHOAL_BACKEND"},
      {"SHOAL_JION=proxy", "SHOAL_JOIN"},
      {"SHOAL_DOMAINS=a.test", "SHOAL_PROXY_DOMAINS"},
      {"SHOAL_KEY=" + key, "SHOAL_GOSSIP_KEY"},
      {"SHOAL_GOSSIPKEY=" + key, "SHOAL_GOSSIP_KEY"},
      {"SHAOL_GOSSIP_KEY=" + key, "SHOAL_GOSSIP_KEY"},
      {"\xef\xbb\xbfSHOAL_GOSSIP_KEY=" + key, "SHOAL_GOSSIP_KEY"},
      {"export SHOAL_TASK_WEIGHT=7", "SHOAL_TASK_WEIGHT"},
      {"shoal_routes=a.test", "SHOAL_ROUTE"},
  };
  for (const auto& row : rows) {
    CAPTURE(row.first);
    const Read out = read({row.first});
    CHECK((out.given.empty() && out.warnings.empty()));
    REQUIRE(out.problems.size() == 1);
    CHECK(out.problems[0].text.ends_with("write " + row.second + ", or remove the variable"));
    CHECK(out.problems[0].text.find(key) == std::string::npos);
  }
}

TEST_CASE("any other SHOAL_ variable is a warning, unless a platform injects it") {
  for (const char* own : {"SHOAL_VERSION=1.0.0", "SHOAL_BIN=/usr/bin/shoal", "SHOAL_ENV=production", "SHOAL_HOME=/opt",
                          "SHOAL_USER=shoal", "SHOAL_WORKER_ID=3", "SHOAL_PROXY_IP=10.0.0.1", "SHOAL_ROUTES="}) {
    CAPTURE(own);
    const Read out = read({own});
    CHECK((out.problems.empty() && out.warnings.size() == 1));
  }
  const Read out =
      read({"SHOAL_PORT=tcp://10.0.0.1:80", "SHOAL_SERVICE_HOST=10.0.0.1", "SHOAL_SERVICE_PORT=80",
            "SHOAL_SERVICE_PORT_GOSSIP=7946", "SHOAL_PORT_7946_UDP_ADDR=10.0.0.1", "SHOAL_GOSSIP_PORT=udp://10.0.0.1:1",
            "SHOAL_TASK_SERVICE_HOST=10.0.0.1", "SHOAL_NAME=/web/shoal", "SHELL=/bin/sh", "GOAL_WEIGHT=1"});
  CHECK((out.given.empty() && out.problems.empty() && out.warnings.empty()));
}

TEST_CASE("what shoal sets for a worker, a check or HAProxy is no warning") {
  CHECK(read({"SHOAL_SUPERVISED=/run/haproxy/admin.sock"}).warnings.empty());
  const Read out = read({"SHOAL_PORT=80", "SHOAL_ADDR=10.0.0.1", "SHOAL_PORT_GRPC=81", "SHOAL_LISTENER_FD=3",
                         "SHOAL_LISTENER_FD_GRPC=4", "SHOAL_PORTS=80"});
  REQUIRE(out.warnings.size() == 1);
  CHECK(out.warnings[0].place == "env SHOAL_PORTS");
}

TEST_CASE("what docker and shells keep in an environment file changes nothing") {
  const Read out = read({"SHOAL_TASK_WEIGHT=7 # heavier", "SHOAL_GOSSIP_JOIN=\"a, b\"\r", "SHOAL_TASK_BACKEND=\"\"",
                         "SHOAL_LOG_LEVEL=  # not set"});
  CHECK(out.problems.empty());
  CHECK(out.warnings.empty());
  REQUIRE(out.given.size() == 2);
  CHECK(out.given[0].words == Words{"7"});
  CHECK(out.given[1].words == Words{"a", "b"});
}

TEST_CASE("a comment that may be a part of the value stays, and is said without a secret") {
  const Read out = read({"SHOAL_NODE_NAME=web #1", "SHOAL_RPC_AUTH_KEY=hunter2 # old"});
  REQUIRE(out.given.size() == 2);
  CHECK(out.given[0].words == Words{"web #1"});
  REQUIRE(out.warnings.size() == 2);
  CHECK(out.warnings[0].text.find("env SHOAL_NODE_NAME: contains \" #\"") == 0);
  CHECK(out.warnings[1].text.find("hunter2") == std::string::npos);
}

TEST_CASE("each short flag has a variable, which is nobody else's") {
  std::size_t count = 0;
  for (const Setting& setting : settings()) {
    const std::string name = short_variable_of(setting);
    if (name.empty()) continue;
    CAPTURE(name);
    ++count;
    const Read out = read({name + "=" + (setting.type == Type::kCommand ? "[\"a\"]" : "a")});
    CHECK(out.warnings.empty());
    REQUIRE(out.given.size() == 1);
    CHECK(out.given[0].setting == &setting);
    CHECK(out.given[0].origin.name == name);
    for (const char* for_children : {"SHOAL_PORT", "SHOAL_ADDR", "SHOAL_LISTENER_FD", "SHOAL_SUPERVISED"}) {
      CHECK_FALSE(name.starts_with(for_children));
    }
  }
  CHECK(count >= 25);
  CHECK(short_variable_of(*find_setting("task.strip_prefix")) == "SHOAL_STRIP_PREFIX");
  CHECK(read({"SHOAL_JOIN_SRV=b,c", "SHOAL_JOIN=a"}).given.at(0).words == Words{"a", "srv:b", "srv:c"});
}

TEST_CASE("the long variable wins over the short one in any order, and a difference is a warning") {
  for (const Read& out : {read({"SHOAL_ROUTE=a", "SHOAL_TASK_ROUTE=b"}), read({"SHOAL_TASK_ROUTE=b", "SHOAL_ROUTE=a"})}) {
    REQUIRE(out.given.size() == 1);
    CHECK(out.given[0].words == Words{"b"});
    REQUIRE(out.warnings.size() == 1);
    CHECK(out.warnings[0].text.find("SHOAL_TASK_ROUTE is set too, and wins") != std::string::npos);
  }
  CHECK(read({"SHOAL_ROUTE=a", "SHOAL_TASK_ROUTE=a"}).warnings.empty());
  CHECK(read({"SHOAL_ROUTE=a", "SHOAL_TASK_ROUTE="}).given.at(0).words == Words{"a"});
}

}  // namespace environment_test
