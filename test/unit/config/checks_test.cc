#include "config/checks.h"

#include <doctest/doctest.h>

#include <set>

#include "base/rng.h"
#include "config/load.h"
#include "config/services.h"
#include "config/text.h"

namespace shoal::config::checks_test {
namespace {

Loaded load_task(const std::string& text, std::vector<std::string> environment = {}) {
  Sources sources;
  sources.file_name = "shoal.toml";
  sources.file_text = "role = \"task\"\ngossip.join = [\"a\"]\nworker.command = [\"./server\"]\n" + text;
  sources.environment = std::move(environment);
  sources.random_hex = "00000";
  return load(sources);
}

bool says(const std::vector<Problem>& problems, std::string_view words) {
  return problems.size() == 1 && problems[0].text.find(words) != std::string::npos;
}

TEST_CASE("a check has a port, a Host header and statuses, from the file or the environment") {
  const Loaded loaded = load_task(
      "worker.ready = \"http:/r\"\nworker.ready_port = 8081\nworker.ready_host = \"a.example:80\"\n"
      "worker.ready_status = [204, \"300-302\"]\nworker.health = \"http:/h\"\n",
      {"SHOAL_WORKER_HEALTH_STATUS=2xx, 401", "SHOAL_WORKER_HEALTH_PORT=9000"});
  REQUIRE(loaded.errors.empty());
  CHECK(loaded.warnings.empty());
  const Worker& worker = loaded.config.worker;
  CHECK(worker.ready_check.port == 8081);
  CHECK(worker.ready_check.host == "a.example:80");
  CHECK(worker.health_check.port == 9000);
  for (int status = 0; status < 700; ++status) {
    REQUIRE(worker.ready_check.statuses.contains(status) == (status == 204 || (status >= 300 && status <= 302)));
    REQUIRE(worker.health_check.statuses.contains(status) == (status / 100 == 2 || status == 401));
  }
}

TEST_CASE("a command alone turns its check on, unless something else was chosen") {
  const Loaded alone = load_task("worker.health_command = [\"CMD-SHELL\", \"a | b\"]\n",
                                 {R"(SHOAL_WORKER_READY_COMMAND=["CMD", "./check", "{port}"])"});
  REQUIRE(alone.errors.empty());
  CHECK(alone.config.worker.health == WorkerHealth::kCommand);
  CHECK(alone.config.worker.health_check.command == Words{"/bin/sh", "-c", "a | b"});
  CHECK(alone.config.worker.ready == Ready::kCommand);
  CHECK(alone.config.worker.ready_check.command == Words{"./check", "{port}"});
  const Loaded off = load_task("worker.health_command = [\"./check\"]\n", {"SHOAL_WORKER_HEALTH=off"});
  CHECK(off.config.worker.health == WorkerHealth::kOff);
  CHECK(says(off.warnings, "has no effect without worker.health = \"command\""));
}

TEST_CASE("a bad value of a check is answered with what to write") {
  const std::pair<const char*, const char*> cases[] = {
      {"worker.health_port = 0", "from 1 to 65535"},
      {"worker.health_port = 70000", "from 1 to 65535"},
      {"worker.ready_port = \"admin\"", "nor the name of a service"},
      {"worker.health_host = \"a\\r\\nX: y\"", "is not a Host header"},
      {"worker.health_host = \"http://a\"", "is not a Host header"},
      {"worker.health_status = 99", "from 100 to 599"},
      {"worker.health_status = \"300-200\"", "has \"300-200\""},
      {"worker.health_status = \"6xx\"", "has \"6xx\""},
      {"worker.health_status = []", "is empty"},
      {"worker.health = \"exec\"", "needs worker.health_command"},
      {"worker.health_command = []", "name the program"},
      {"worker.health_command = [\"curl -f localhost\"]", "CMD-SHELL"},
      {"worker.health_command = [\"CMD-SHELL\"]", "one string after"},
      {"worker.ready_command = [\"a\", \"{fd}\"]", "a check gets no socket"},
      {"worker.ready_command = [\"a\", \"{port_b}\"]", "no such name"},
      {"task.listen = \"0.0.0.0:80\"\nworker.health = \"tcp\"\nworker.health_port = 80", "proves nothing"},
      {"worker.socket = \"pass\"\ntask.service = [{ name = \"a\", ready = \"tcp\" }]",
       "ready of the service a proves nothing"},
      {"task.service = [{ name = \"a\", ready = \"notify\" }]", "write it as worker.ready"},
      {"task.service = [{ name = \"a\", health_command = \"x\" }]", "a list of strings"},
      {"task.service = [{ name = \"a\", ready = \"auto\" }]\nworker.ready = \"notify\"", "set one of the two"},
  };
  for (const auto& [text, words] : cases) {
    const std::string setting = text;
    CAPTURE(setting);
    CHECK(says(load_task(setting).errors, words));
  }
  CHECK(says(load_task("worker.health_port = 81").warnings, "has no effect without worker.health"));
  CHECK(says(load_task("worker.ready_status = 200").warnings, "has no effect without worker.ready"));
  CHECK(load_task("worker.health = \"tcp\"\nworker.health_port = 81").errors.empty());
}

TEST_CASE("each service has checks of its own") {
  const Loaded loaded = load_task(R"(
[[task.service]]
name = "web"
health = "tcp"
health_port = 81
[[task.service]]
name = "grpc"
backend = "grpc"
ready = "http:/a,b=c"
ready_port = "web"
ready_status = [200, "401-403"]
health_command = ["probe", "-addr=:{port_grpc}; a, b=]\"", 5]
)");
  REQUIRE(loaded.errors.empty());
  CHECK(loaded.config.task.services[0].health == WorkerHealth::kTcp);
  const Service& grpc = loaded.config.task.services[1];
  CHECK(grpc.ready_path == "/a,b=c");
  CHECK(grpc.ready_check.service == "web");
  CHECK(grpc.ready_check.statuses.contains(402));
  CHECK(grpc.health == WorkerHealth::kCommand);
  CHECK(grpc.health_check.command == Words{"probe", "-addr=:{port_grpc}; a, b=]\"", "5"});
}

TEST_CASE("any statuses that are written down are the ones that are read") {
  Rng rng(20261226);
  for (int round = 0; round < 200; ++round) {
    std::set<int> wanted;
    Words words;
    for (std::uint64_t count = 1 + rng.below(std::uint64_t{4}); count > 0; --count) {
      const int first = 100 + static_cast<int>(rng.below(std::uint64_t{500}));
      const int last = rng.one_in(2) ? first : std::min(599, first + static_cast<int>(rng.below(std::uint64_t{50})));
      words.push_back(std::to_string(first) + (first == last ? "" : "-" + std::to_string(last)));
      for (int status = first; status <= last; ++status) wanted.insert(status);
    }
    Check check;
    REQUIRE(read_check("status", words, check).empty());
    std::set<int> found;
    for (int status = -1; status <= 600; ++status) {
      if (check.statuses.contains(status)) found.insert(status);
    }
    REQUIRE(found == wanted);
  }
}

TEST_CASE("any command in a service's text comes out as it went in, also from the printed settings") {
  constexpr std::string_view kLetters = "a ,;=[]\"\\'\n#";
  Rng rng(20261227);
  for (int round = 0; round < 200; ++round) {
    std::string argument;
    while (!rng.one_in(8)) argument += kLetters[rng.below(kLetters.size())];
    CAPTURE(argument);
    const Words words =
        services_from_text("name=a,ready_command=[\"x\", " + in_quotes(argument) + "],weight=3 name=b,backend=b");
    REQUIRE(words.size() == 2);
    const Loaded loaded = load_task("task.service = [" + service_in_toml(words[0]) + "]");
    REQUIRE(loaded.errors.empty());
    CHECK(loaded.config.task.services[0].ready_check.command == Words{"x", argument});
    CHECK(loaded.config.task.services[0].weight == 3);
  }
}

}  // namespace
}  // namespace shoal::config::checks_test
