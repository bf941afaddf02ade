#include "cli/tasks/task_names.h"

#include <doctest/doctest.h>

namespace shoal::cli::task_names_test {
namespace {

admin::Server named_server(const char* node, const char* backend, const char* name, std::uint32_t proxies = 1,
                           const char* key = "") {
  admin::Server out;
  out.node = node;
  out.pool = backend;
  out.server = name;
  out.proxies = proxies;
  out.key = key;
  return out;
}

ResolvedTask resolve_in_example(std::string_view name) {
  const std::vector<admin::Server> servers = {
      named_server("api", "www", "shoal-api-mjk3x9a1", 2),
      named_server("api", "grpc", "shoal-api-mjk3x9a1", 2),
      named_server("api", "www", "edge_api-mjk3x9a1"),
      named_server("", "www", "shoal-api-mjk3x9a1"),
      named_server("", "www", "shoal-api-mjk00000"),
      named_server("web one", "www", "shoal-0123456789abcdef-mjk3x9a2", 2),
      named_server("web", "www", ""),
      named_server("api", "left", "shoal-1"),
      named_server("web", "right", "shoal-1"),
      named_server("web", "left", "shoal-2"),
      named_server("web", "both", "shoal-3", 2),
      named_server("web", "other", "shoal-4"),
      named_server("", "other", "shoal-5", 1, "registered"),
      named_server("", "left", "shoal-6", 1, "registered"),
      named_server("web", "right", "shoal-6"),
      named_server("web", "", "lone-7"),
  };
  return resolve_task(name, {"api", "web", "web one", "shoal-4"}, servers);
}

TEST_CASE("a unit's name resolves to its running task, and never to that of a unit with a similar name") {
  const std::vector<std::string_view> alive = {
      "api.vm-11111", "api-2.vm-22222", "api.v2.vm-33333", "web.one-44444", "web.two-55555", "db.vm-66666",
      "db",           "cron.vm-7777",   "node-vm-8888a"};
  std::vector<std::string_view> nodes = alive;
  nodes.insert(nodes.end(), {"api.vm-00000", "old.vm-99999"});
  const auto resolve = [&](std::string_view name) { return resolve_task(name, nodes, {}, alive); };
  for (const char* name : {"api", "api.vm", "shoal-task@api", "shoal-task@api.service"}) {
    CHECK(resolve(name).node == "api.vm-11111");
  }
  CHECK(resolve("api.v2").node == "api.v2.vm-33333");
  CHECK(resolve("web.two").node == "web.two-55555");
  CHECK(resolve("db").node == "db");
  CHECK(resolve("old").node == "old.vm-99999");
  CHECK(resolve("web").http_status == 409);
  CHECK(resolve("web").error.ends_with("web.one-44444, web.two-55555"));
  for (const char* name : {"ap", "cron", "node", "node-vm", "shoal-task@", ""}) CHECK(resolve(name).http_status == 404);
}

TEST_CASE("the exact name of a node or a server resolves to its task") {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"api", "api"},
      {"shoal-api-mjk3x9a1", "api"},
      {"grpc/shoal-api-mjk3x9a1", "api"},
      {"edge_api-mjk3x9a1", "api"},
      {"shoal-0123456789abcdef-mjk3x9a2", "web one"},
      {"left/shoal-1", "api"},
      {"right/shoal-1", "web"},
      {"shoal-2", "web"},
      {"shoal-4", "shoal-4"},
      {"other/shoal-4", "web"},
      {"right/shoal-6", "web"},
      {"lone-7", "web"},
  };
  for (const auto& [name, node] : cases) CHECK(resolve_in_example(name).node == node);
}

TEST_CASE("any other name resolves to no task and says what may be meant") {
  struct Case {
    std::string name;
    int http_status;
    std::string ending;
  };
  const std::vector<Case> cases = {
      {"billing-api-2", 404, "did you mean api?"},
      {"API", 404, "did you mean api?"},
      {"ap", 404, "did you mean api?"},
      {"api ", 404, "did you mean api?"},
      {"www/api", 404, "did you mean api?"},
      {"shoal-api-mjk3x9a", 404, "did you mean shoal-api-mjk3x9a1?"},
      {"shoal-api-mjk00000", 404, "did you mean shoal-api-mjk3x9a1?"},
      {"ww/shoal-api-mjk3x9a1", 404, "did you mean www/shoal-api-mjk3x9a1?"},
      {"database", 404, "lists them)"},
      {"*", 404, "lists them)"},
      {"", 404, "lists them)"},
      {"shoal-1", 409, "use a node name (api, web)"},
      {"both/shoal-3", 409, "use a node name (web)"},
      {"shoal-5", 404, "with its node name"},
      {"shoal-6", 409, "use a node name (web)"},
      {"/lone-7", 404, "did you mean lone-7?"},
  };
  for (const Case& one : cases) {
    const ResolvedTask task = resolve_in_example(one.name);
    CAPTURE(one.name);
    CAPTURE(task.error);
    CHECK(task.node.empty());
    CHECK(task.http_status == one.http_status);
    CHECK(task.error.ends_with(one.ending));
  }
}

TEST_CASE("a command for a server from etcd is answered with the command for its task") {
  const std::vector<admin::Server> servers = {
      named_server("", "www", "shoal-etcd:api-80", 1, "api"),
      named_server("", "grpc", "shoal-3", 2, "api.grpc"),
      named_server("", "www", "shoal-etcd:db.www-80", 1, "db.www"),
      named_server("", "www", "shoal-etcd:a_b-80", 1, "a;b"),
      named_server("web", "www", "shoal-web-1"),
  };
  const auto says = [&](const SteerCommand& command, std::string_view words) {
    return etcd_server_error(command, servers).find(words) != std::string::npos;
  };
  CHECK(says({"maint", "api"}, "`set server www/shoal-etcd:api-80 state maint`"));
  CHECK(says({"ready", "www/shoal-etcd:api-80"}, "`shoal ready api`"));
  CHECK(says({"drain", "api.grpc", true}, "`shoal drain api --stop`"));
  CHECK(says({"drain", "shoal-3"}, "`set server grpc/SERVER state drain`"));
  CHECK(says({"drain", "db.www"}, "`shoal drain db.www`"));
  CHECK(says({"drain", "a;b"}, "`shoal drain NODE`"));
  CHECK(etcd_server_error({"drain", "shoal-web-1"}, servers).empty());
}

}  // namespace
}  // namespace shoal::cli::task_names_test
