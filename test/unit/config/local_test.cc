#include "config/local.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <variant>

#include "command_line.h"
#include "config/changes.h"
#include "config/private_ranges.h"
#include "config/report.h"
#include "config/text.h"

namespace shoal::config::local_test {
namespace {

Loaded run(std::string_view line, const std::vector<std::string>& variables = {}, const std::string& file = "") {
  std::vector<std::string> arguments;
  for (const std::string_view word : split(line, ' ')) arguments.emplace_back(word);
  const auto parsed = parse_command_line(arguments);
  const shoal::cli::Invocation* const command = std::get_if<shoal::cli::Invocation>(&parsed);
  REQUIRE(command != nullptr);
  Sources sources;
  sources.file_name = "shoal.toml";
  sources.file_text = file;
  sources.environment = variables;
  sources.flags = command->flags;
  sources.role = command->role;
  sources.role_needed = command->command->scope == shoal::cli::Scope::kRole;
  sources.random_hex = "00000";
  return load(sources);
}

Config good(std::string_view line, const std::vector<std::string>& variables = {}, const std::string& file = "") {
  const Loaded loaded = run(line, variables, file);
  for (const Problem& problem : loaded.errors) FAIL_CHECK(problem.text);
  for (const Problem& problem : loaded.warnings) FAIL_CHECK(problem.text);
  return loaded.config;
}

IpAddress address(std::string_view text) { return IpAddress::parse(text).value_or(IpAddress()); }
std::string text_of(const Endpoint& place) { return std::string(to_text(place).view()); }

TEST_CASE("a local task stays on loopback and joins the local proxy, whichever source says so") {
  for (const Config& config : {good("task --local -- w"), good("--local task -- w"),
                               good("task -- w", {"SHOAL_LOCAL=true"}), good("task -- w", {}, "node.local = true")}) {
    CHECK(config.gossip.bind.addr == address("127.0.0.1"));
    CHECK_FALSE(config.gossip.bind.port);
    REQUIRE(config.gossip.join.size() == 1);
    CHECK(text_of(config.gossip.join[0].address) == "127.0.0.1:7946");
    CHECK(text_of(config.task.services[0].listen) == "127.0.0.1:0");
  }
  CHECK(good("task --local --join localhost:8000 -- w").gossip.join[0].port == 8000);
  CHECK(text_of(good("task --local --attach 9000").task.listen) == "127.0.0.1:9000");
  CHECK(text_of(
            good("task --local --service name=a,backend=a --service name=b,backend=b -- w").task.services[1].listen) ==
        "127.0.0.1:0");
  CHECK(text_of(good("task --local --bind [::1] -- w").gossip.join[0].address) == "[::1]:7946");
}

TEST_CASE("a local proxy joins nobody, and serves HTTP on all addresses") {
  const Config config = good("proxy --local");
  CHECK(text_of({config.gossip.bind.addr, config.gossip.bind.port.value_or(0)}) == "127.0.0.1:7946");
  CHECK(config.gossip.join.empty());
  CHECK(config.proxy.http == Endpoint{{}, 80});
}

TEST_CASE("the printed settings of a local task mean the same") {
  for (const char* line : {"task --local -- w", "task --local --attach 9000", "task --local --service name=a -- w"}) {
    const Loaded loaded = run(line);
    CHECK(good("task", {}, values_text(loaded)).task.listen == loaded.config.task.listen);
    CHECK(values_text(loaded).find("# default: 127.0.0.1:7946\n") != std::string::npos);
  }
}

TEST_CASE("a setting that needs another machine contradicts node.local") {
  const std::pair<const char*, const char*> rows[] = {
      {"proxy --bind 0.0.0.0", "gossip.bind"},
      {"sidecar --advertise eth0", "gossip.advertise"},
      {"proxy --advertise 10.0.0.1", "gossip.advertise"},
      {"proxy --allow 10.0.0.0/8", "gossip.allow"},
      {"proxy --http 0.0.0.0:7980", "http.bind"},
      {"proxy --etcd-endpoints etcd1", "etcd.endpoints"},
      {"task --join proxy.internal -- w", "gossip.join"},
      {"task --join localhost --join-srv localhost -- w", "gossip.join"},
      {"task --listen 0.0.0.0:9000 -- w", "task.listen"},
      {"task --listen [::1]:0 -- w", "task.listen"},
      {"task --attach 10.0.0.1:9000 --bind 127.0.0.1", "task.attach"},
      {"task --service name=a,listen=10.0.0.1:0 -- w", "task.service"},
  };
  for (const auto& row : rows) {
    CAPTURE(row.first);
    const Loaded loaded = run(row.first, {"SHOAL_LOCAL=true"});
    REQUIRE(loaded.errors.size() == 1);
    CHECK(loaded.errors[0].key == row.second);
    CHECK(loaded.errors[0].text.find("contradicts node.local (env SHOAL_LOCAL)") != std::string::npos);
  }
}

TEST_CASE("a command that only asks takes --local, and can name another cluster beside it") {
  CHECK(good("servers --local web").gossip.join.empty());
  CHECK(good("servers --join 10.0.0.1", {"SHOAL_LOCAL=true"}).gossip.join.size() == 1);
}

TEST_CASE("gossip without a key stays on loopback until a setting names a network") {
  const std::string key = "SHOAL_GOSSIP_KEY=ISIjJCUmJygpKissLS4vMA==";
  for (const std::string role : {"proxy", "sidecar", "task --attach 9000 --etcd-endpoints etcd1"}) {
    CAPTURE(role);
    for (const char* nothing : {"", " --advertise auto", " --gossip-public-needs-key=false"})
      CHECK(good(role + nothing).gossip.bind.addr == address("127.0.0.1"));
    CHECK(good(role.substr(0, role.find(' ')), {}, values_text(run(role))).gossip.is_loopback_by_default);
    for (const char* named : {" --join proxy.internal", " --bind 0.0.0.0", " --advertise eth0", " --allow 10.0.0.0/8"})
      CHECK(good(role + named).gossip.bind.addr == address("0.0.0.0"));
    CHECK(good(role, {key}).gossip.bind.addr == address("0.0.0.0"));
    CHECK(good(role, {"SHOAL_GOSSIP_KEYRING_FILE=keyring.json"}).gossip.bind.addr == address("0.0.0.0"));
  }
  CHECK(text_of(good("task --attach 9000 --etcd-endpoints etcd1").task.listen) == "0.0.0.0:9000");
}

TEST_CASE("a reload that names the first network needs a restart") {
  Loaded running = run("proxy");
  CHECK(take_changes(run("proxy --log-level debug"), running).for_restart.empty());
  CHECK(take_changes(run("proxy --allow 10.0.0.0/8"), running).for_restart == std::vector<std::string>{"gossip.bind"});
  running = run("proxy --join a");
  CHECK(take_changes(run("proxy --join b"), running).for_restart.empty());
}

TEST_CASE("the edges of the private ranges") {
  for (const char* text :
       {"10.255.255.255", "172.16.0.0", "172.31.255.255", "192.168.0.1", "100.64.0.0", "100.127.255.255", "169.254.1.1",
        "127.0.1.1", "::1", "fc00::1", "fdff::1", "fe80::1", "::ffff:10.0.0.1", "::"}) {
    CHECK_MESSAGE(!is_public(address(text)), std::string(text));
  }
  for (const char* text : {"11.0.0.0", "172.15.255.255", "172.32.0.0", "192.169.0.1", "100.63.255.255", "100.128.0.0",
                           "2001:db8::1", "::ffff:203.0.113.1"}) {
    CHECK_MESSAGE(is_public(address(text)), std::string(text));
  }
}

}  // namespace
}  // namespace shoal::config::local_test
