// Tests the [etcd] settings, how they interact with gossip.enabled, and the settings for generating haproxy.cfg.
#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "command_line.h"
#include "config/load.h"
#include "config/values.h"

namespace etcd_test {

using namespace shoal;
using namespace shoal::config;

namespace {

Loaded load(std::vector<std::string> arguments, std::string file, std::vector<std::string> variables = {}) {
  const auto parsed = parse_command_line(arguments);
  REQUIRE(std::holds_alternative<shoal::cli::Invocation>(parsed));
  const shoal::cli::Invocation& command = *std::get_if<shoal::cli::Invocation>(&parsed);
  Sources sources;
  sources.file_name = "shoal.toml";
  sources.file_text = std::move(file);
  sources.environment = std::move(variables);
  sources.flags = command.flags;
  sources.role = command.role;
  sources.hostname = "host-7";
  sources.random_hex = "0abcd";
  return config::load(sources);
}

Loaded sidecar(std::string file, std::vector<std::string> variables = {}) {
  return load({"sidecar"}, std::move(file), std::move(variables));
}

Loaded task(std::string file, std::vector<std::string> variables = {}) {
  return load({"task", "--", "./w"}, std::move(file), std::move(variables));
}

std::string text_of(const std::vector<Problem>& problems) {
  std::string all;
  for (const Problem& one : problems) all += one.text + "\n";
  return all;
}

bool holds(const std::vector<Problem>& problems, std::string_view words) {
  return text_of(problems).find(words) != std::string::npos;
}

std::string endpoints_of(const Loaded& loaded) {
  std::string all;
  for (const EtcdEndpoint& one : loaded.config.etcd.endpoints) {
    all += (one.tls ? "tls " : "") + one.host + " " + std::to_string(one.port) + ",";
  }
  return all;
}

}  // namespace

TEST_CASE("etcd: addresses in each of their forms") {
  const Loaded loaded = sidecar(
      "[etcd]\nendpoints = ['http://etcd1:2379/', 'HTTPS://10.0.0.7', 'etcd3', '[::1]:4001', 'https://[fd00::2]:1']\n");
  CHECK(text_of(loaded.errors).empty());
  CHECK(endpoints_of(loaded) == "etcd1 2379,tls 10.0.0.7 2379,etcd3 2379,::1 4001,tls fd00::2 1,");
}

TEST_CASE("etcd: what is no address is told with the form to write") {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"ftp://etcd1", "unknown scheme"},
      {"http://etcd1/v3", "etcd.prefix for the keys"},
      {"http://u:p@etcd1", "etcd.user"},
      {"http://etcd1:0", "port 0"},
      {"0.0.0.0:2379", "address of one"},
      {"10.0.0.300", "is not an address"},
      {"http://", "is not an address"},
      {"etcd 1", "is not an address"},
      {"http://etcd1:99999", "is not an address"},
      {"http://etcd1?x=1", "has a path"},
  };
  for (const auto& one : cases) {
    const std::string& text = one.first;
    const Loaded loaded = sidecar("[etcd]\nendpoints = ['" + text + "']\n");
    CAPTURE(text);
    CAPTURE(text_of(loaded.errors));
    CHECK(loaded.errors.size() == 1);
    CHECK(holds(loaded.errors, one.second));
    CHECK(holds(loaded.errors, "etcd.endpoints"));
  }
}

TEST_CASE("etcd: ETCD_ENDPOINTS counts in a sidecar, and is the weakest source") {
  const std::string variable = "ETCD_ENDPOINTS=http://a:1,http://b:2";
  CHECK(endpoints_of(sidecar("", {variable})) == "a 1,b 2,");
  CHECK(endpoints_of(sidecar("", {variable, "SHOAL_ETCD_ENDPOINTS=c:3"})) == "c 3,");
  CHECK(endpoints_of(sidecar("[etcd]\nendpoints = ['d:4']\n", {variable})) == "d 4,");
  CHECK(endpoints_of(sidecar("", {"ETCD_ENDPOINTS="})).empty());
}

TEST_CASE("etcd: in a task the variable may be the worker's own, and counts beside another setting of etcd only") {
  const std::string variable = "ETCD_ENDPOINTS=http://a:1";
  CHECK(endpoints_of(task("", {variable})).empty());
  CHECK(endpoints_of(task("[etcd]\nprefix = '/services/web/'\n", {variable})) == "a 1,");
  CHECK(endpoints_of(task("[gossip]\nenabled = false\n", {variable})) == "a 1,");
  CHECK(endpoints_of(task("", {variable, "SHOAL_ETCD_TTL=20s"})) == "a 1,");
}

TEST_CASE("etcd: defaults are those of the controllers that it stands beside") {
  const Loaded loaded = task("[etcd]\nendpoints = ['a']\n");
  CHECK(loaded.config.etcd.prefix == "/services/backend/");
  CHECK(loaded.config.etcd.ttl == Duration(10s));
  CHECK(loaded.config.etcd.value == EtcdValue::kAddress);
  CHECK(loaded.config.gossip.enabled);
  CHECK(loaded.warnings.empty());
}

TEST_CASE("etcd: a user needs a password, a certificate its key") {
  const std::string etcd = "[etcd]\nendpoints = ['https://a']\n";
  CHECK(holds(task(etcd + "user = 'shoal'\n").errors, "needs etcd.password_file"));
  CHECK(holds(task(etcd + "password_file = '/p'\n").errors, "needs etcd.user"));
  CHECK(holds(task(etcd + "cert_file = '/c'\n").errors, "needs etcd.key_file"));
  CHECK(holds(task(etcd + "key_file = '/k'\n").errors, "needs etcd.cert_file"));
  CHECK(task(etcd + "cert_file = '/c'\nkey_file = '/k'\nuser = 'shoal'\npassword_file = '/p'\n").errors.empty());
  CHECK(holds(task(etcd + "user = 'shoal:secret'\npassword_file = '/p'\n").errors, "etcd.password_file"));
}

TEST_CASE("etcd: settings that have no effect are told") {
  CHECK(holds(sidecar("[etcd]\nprefix = '/x/'\n").warnings, "etcd.endpoints is not set"));
  CHECK(holds(sidecar("[etcd]\nendpoints = ['http://a']\nca_file = '/ca'\n").warnings, "https://"));
  const Loaded without_gossip = sidecar("[etcd]\nendpoints = ['a']\n[gossip]\nenabled = false\njoin = ['b']\n");
  CHECK(without_gossip.errors.empty());
  CHECK(holds(without_gossip.warnings, "gossip.enabled is false"));
}

TEST_CASE("etcd: without gossip and without etcd nobody finds anybody") {
  const Loaded loaded = sidecar("[gossip]\nenabled = false\n");
  CHECK(loaded.errors.size() == 1);
  CHECK(holds(loaded.errors, "set etcd.endpoints"));
}

TEST_CASE("a written configuration file needs its template, another file, and the modes that write need both") {
  CHECK(holds(sidecar("[haproxy]\ntemplate = '/t'\n").errors, "needs haproxy.config_file"));
  CHECK(holds(sidecar("[haproxy]\nconfig_file = '/c'\n").errors, "needs haproxy.template"));
  CHECK(holds(sidecar("[haproxy]\nmode = 'render'\n").errors, "needs haproxy.template and haproxy.config_file"));
  CHECK(holds(sidecar("[haproxy]\ntemplate = '/t'\nconfig_file = '/t'\n").errors, "would be overwritten"));
  const std::string reload = "[haproxy]\nmode = 'reload'\ntemplate = '/t'\nconfig_file = '/c'\n";
  CHECK(holds(sidecar(reload).errors, "needs a way to reload HAProxy"));
  CHECK(sidecar(reload + "socket = ['master@/run/m.sock']\n").errors.empty());
  CHECK(sidecar(reload + "command = ['haproxy', '-W', '-db']\n").errors.empty());
  const Loaded loaded = sidecar(reload + "reload_command = ['systemctl', 'reload', 'haproxy']\n");
  CHECK(loaded.errors.empty());
  CHECK(loaded.config.haproxy.mode == Mode::kReload);
}

}  // namespace etcd_test
