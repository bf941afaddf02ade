#include "config/services.h"

#include <doctest/doctest.h>

#include "base/rng.h"
#include "config/backend_roles.h"
#include "config/load.h"
#include "config/report.h"

namespace services_test {

using namespace shoal;
using namespace shoal::config;

namespace {

Loaded loaded(const std::string& file, std::vector<std::string> variables = {}) {
  Sources sources;
  sources.file_name = "shoal.toml";
  sources.file_text = file;
  sources.environment = variables;
  sources.role = Role::kTask;
  sources.random_hex = "00000";
  return load(sources);
}

std::string errors(const Loaded& all) {
  std::string out;
  for (const Problem& problem : all.errors) out += problem.text + "\n";
  return out;
}

const std::string required = "[gossip]\njoin = \"10.0.0.1\"\n[worker]\ncommand = [\"./w\"]\n";

/// Loads a task's required settings, followed by the TOML text in `services`.
Loaded with(const std::string& services) { return loaded(required + services); }

}  // namespace

TEST_CASE("a service is a backup as task.backup says, or in the backends that it names") {
  const std::string service = "[task]\nbackup = true\n[[task.service]]\nname = \"sql\"\nbackend = [\"r\", \"w\"]\n";
  for (const auto& [line, expected] : {std::pair{"", "rw"},
                                       {"backup = false", ""},
                                       {"backup = true", "rw"},
                                       {"backup = [\"r\"]", "r"},
                                       {"backup = []", ""}}) {
    const Loaded all = with(service + line);
    REQUIRE(errors(all) == "");
    std::string found;
    for (const char* name : {"r", "w"})
      found += is_backup_in(all.config.task, all.config.task.services[0], name) ? name : "";
    CHECK(found == std::string(expected));
  }
  CHECK(errors(with(service + "backup = \"x\"")).find("nor a backend of this service") != std::string::npos);
  CHECK(errors(with(service + "[health]\nany_of = [\"r\", \"x\"]")).find("not a backend") != std::string::npos);
  CHECK(errors(with("[task]\nbackup = true\n[etcd]\nendpoints = \"10.0.0.1\"")).find("etcd.value") !=
        std::string::npos);
}

TEST_CASE("task.warm_up is off by default, lasts at most an hour, and needs a way to reach the sidecars") {
  CHECK(with("").config.task.warm_up == 0s);
  CHECK(with("[task]\nwarm_up = '30s'").config.task.warm_up == 30s);
  CHECK(errors(with("[task]\nwarm_up = '61m'")).find("task.warm_up") != std::string::npos);
  const std::string by_etcd = "[task]\nwarm_up = '30s'\n[etcd]\nendpoints = '10.0.0.1'\n";
  const std::string alone = "[gossip]\nenabled = false\n[worker]\ncommand = ['./w']\n" + by_etcd;
  CHECK(errors(with(by_etcd)) == "");
  CHECK(errors(loaded(alone)).find("etcd.value") != std::string::npos);
  CHECK(errors(loaded(alone + "value = 'json'")) == "");
}

TEST_CASE("[task] alone is one service without a name") {
  const Loaded all = with("[task]\nbackend = \"web\"\nlisten = \"0.0.0.0:80\"\nweight = 7\nadvertise_port = 81\n");
  CHECK(errors(all) == "");
  const std::vector<Service>& services = all.config.task.services;
  REQUIRE(services.size() == 1);
  CHECK(services[0].name == "");
  CHECK(services[0].backends == std::vector<std::string>{"web"});
  CHECK(services[0].listen.port == 80);
  CHECK(services[0].weight == 7);
  CHECK(services[0].advertise_port == 81);
  CHECK(!services[0].health.has_value());
}

TEST_CASE("a file, a variable and flags say the same") {
  const std::string table =
      "[task]\nweight = 7\n"
      "[[task.service]]\nname = \"http\"\nbackend = [\"web\", \"mobile\"]\nlisten = \"0.0.0.0:80\"\n"
      "[[task.service]]\nname = \"grpc\"\nbackend = \"grpc\"\nweight = 50\nhealth = \"tcp\"\nadvertise_port = 443\n";
  const std::string line =
      "name=http, backend=web,mobile, listen=0.0.0.0:80; "
      "name=grpc,backend=grpc,weight=50,health=tcp,advertise_port=443";
  const Loaded all[] = {with(table), loaded(required + "[task]\nweight = 7\n", {"SHOAL_TASK_SERVICE=" + line})};
  for (const Loaded& one : all) {
    CHECK(errors(one) == "");
    const std::vector<Service>& services = one.config.task.services;
    REQUIRE(services.size() == 2);
    CHECK(services[0].name == "http");
    CHECK(services[0].backends == std::vector<std::string>{"web", "mobile"});
    CHECK(services[0].listen.port == 80);
    CHECK(services[0].weight == 7);
    CHECK(services[1].backends == std::vector<std::string>{"grpc"});
    CHECK(services[1].listen.port == 0);
    CHECK(services[1].weight == 50);
    CHECK(services[1].advertise_port == 443);
    CHECK(services[1].health == WorkerHealth::kTcp);
  }
}

TEST_CASE("what is printed as the settings in force reads as the same settings") {
  const Loaded first = with(
      "[[task.service]]\nname = \"http\"\nbackend = [\"web\", \"mobile\"]\nhealth = \"http:/a,b=c?d\"\n"
      "[[task.service]]\nname = \"grpc\"\nweight = 50\n");
  REQUIRE(errors(first) == "");
  const Loaded second = loaded(values_text(first));
  CHECK(errors(second) == "");
  CHECK(values_text(second).find("service = [{ name = \"http\", backend = [\"web\", \"mobile\"], health = ") !=
        std::string::npos);
  REQUIRE(second.config.task.services.size() == 2);
  CHECK(second.config.task.services[0].health_path == "/a,b=c?d");
  CHECK(second.config.task.services[1].weight == 50);
}

TEST_CASE("what cannot be is told before anything starts, with the fix") {
  struct Case {
    const char* services;
    const char* told;
  };
  const Case cases[] = {
      {"[[task.service]]\nbackend = \"web\"\n", "has no name; write name=http,backend=web"},
      {"[[task.service]]\nname = \"a b\"\n", "\"a b\" contains a space or a semicolon"},
      {"[[task.service]]\nname = \"a\"\nbackends = \"web\"\n",
       "no key \"backends\" in a service; did you mean backend?"},
      {"[[task.service]]\nname = \"a\"\nweight = 300\n", "weight = \"300\" must be a whole number from 1 to 256"},
      {"[[task.service]]\nname = \"a\"\nbackend = \"we b\"\n", "\"we b\" contains a space"},
      {"[[task.service]]\nname = \"a.b\"\n", "a name that is not 1 to 32 of A-Z a-z 0-9 _ -"},
      {"[[task.service]]\nname = \"a\"\nbackend = \"a/b\"\n", "is not a valid backend name"},
      {"[[task.service]]\nname = \"a\"\nhealth = true\n",
       "expected a string or a number for health, found true or false"},
      {"[[task.service]]\nname = \"a-1\"\nbackend = \"x\"\n[[task.service]]\nname = \"A_1\"\n",
       "in one variable, SHOAL_PORT_A_1"},
      {"[[task.service]]\nname = \"a\"\nbackend = \"x\"\nlisten = \"0.0.0.0:80\"\n"
       "[[task.service]]\nname = \"b\"\nlisten = \"127.0.0.1:80\"\n",
       "two services with port 80, \"a\" and \"b\"; one service may have several backends"},
      {"[[task.service]]\nname = \"a\"\nbackend = [\"x\", \"y\"]\n[[task.service]]\nname = \"b\"\nbackend = \"y\"\n",
       "has the backend \"y\" twice"},
      {"[[task.service]]\nname = \"a\"\n[[task.service]]\nname = \"b\"\n", "two services without a backend"},
      {"[task]\nbackend = \"web\"\n[[task.service]]\nname = \"a\"\n", "conflicts with task.service"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.services);
    const std::string told = errors(with(one.services));
    CAPTURE(told);
    CHECK(told.find(one.told) != std::string::npos);
  }
  std::string many;
  for (int i = 0; i < 9; ++i)
    many += "[[task.service]]\nname = \"s" + std::to_string(i) + "\"\nbackend = \"b" + std::to_string(i) + "\"\n";
  CHECK(errors(with(many)).find("has 9 services; at most 8 are allowed") != std::string::npos);
  CHECK(errors(loaded("[worker]\ncommand = [\"./w\", \"{port_grpc}\"]\n"))
            .find("has {port_grpc}, and task.service has no such name") != std::string::npos);
  const std::string two =
      "[etcd]\nendpoints = \"127.0.0.1\"\n[[task.service]]\nname = \"a\"\nbackend = [\"x\", \"y\"]\n";
  CHECK(errors(with(two)).find("set etcd.value = \"json\"") != std::string::npos);
  CHECK(errors(with("[etcd]\nvalue = \"json\"\n" + two.substr(7))) == "");
}

TEST_CASE("one table, as somebody writes it who has one service") {
  const Loaded all = with("[task.service]\nname = \"http\"\nbackend = \"web\"\n");
  CHECK(errors(all) == "");
  REQUIRE(all.config.task.services.size() == 1);
  CHECK(all.config.task.services[0].name == "http");
}

TEST_CASE("whatever a variable says is read, or told with a reason") {
  Rng rng(16);
  const std::string_view pieces[] = {"name=", "backend=", "listen=", "weight=",    "health=", ",",  ";",  " ",
                                     "=",     "web",      "http:/x", "0.0.0.0:80", "7",       "\"", "\n", "\xff"};
  for (int i = 0; i < 20000; ++i) {
    std::string text;
    for (std::uint64_t n = rng.below(std::uint64_t{12}); n > 0; --n)
      text += pieces[rng.below(std::uint64_t{std::size(pieces)})];
    const Words words = services_from_text(text);
    for (const std::string& word : words) CHECK(!word.empty());
    std::vector<Service> services;
    const std::string wrong = read_services(words, services);
    if (!wrong.empty()) continue;
    CHECK(services.size() == words.size());
    for (std::size_t s = 0; s < services.size(); ++s) {
      CHECK(!services[s].name.empty());
      CHECK(!services[s].backends.empty());
    }
  }
}

}  // namespace services_test
