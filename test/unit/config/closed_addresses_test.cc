#include "config/closed_addresses.h"

#include <doctest/doctest.h>

#include "config/load.h"
#include "config/report.h"
#include "config/text.h"

namespace shoal::config::closed_addresses_test {
namespace {

constexpr std::string_view kHost = "127.0.0.1 fe80::1 10.0.0.5 fd00::5 203.0.113.5 198.51.100.5 2001:db8::5";
constexpr std::string_view kAllPublic = "203.0.113.5 198.51.100.5 2001:db8::5";

Loaded task_with(const std::string& file) {
  Sources sources;
  sources.file_name = "shoal.toml";
  sources.file_text = file;
  sources.role = Role::kTask;
  sources.random_hex = "00000";
  Loaded loaded = load(sources);
  for (const Problem& problem : loaded.errors) FAIL_CHECK(problem.text);
  return loaded;
}

std::string closed_in(const Config& config, std::string_view advertised, std::string_view host = kHost) {
  std::vector<IpAddress> addresses;
  for (const std::string_view word : split(host, ' '))
    addresses.push_back(IpAddress::parse(word).value_or(IpAddress()));
  std::string out;
  const IpAddress own = IpAddress::parse(advertised).value_or(IpAddress());
  for (const IpAddress& address : closed_addresses(config, config.task.services.back(), own, addresses)) {
    out.append(out.empty() ? "" : " ").append(to_text(address).view());
  }
  return out;
}

Config worker_with(const std::string& lines) {
  return task_with("worker.command = [\"w\"]\ngossip.join = \"127.0.0.1\"\n" + lines).config;
}

}  // namespace

TEST_CASE("a port is closed on the public addresses that are neither advertised nor named") {
  CHECK(closed_in(worker_with(""), "10.0.0.5") == kAllPublic);
  CHECK(closed_in(worker_with("task.listen = \"8080\""), "10.0.0.5") == kAllPublic);
  CHECK(closed_in(worker_with(""), "203.0.113.5") == "198.51.100.5 2001:db8::5");
  CHECK(closed_in(worker_with("task.listen = \"[2001:db8::5]:0\""), "203.0.113.5") == "198.51.100.5");
  CHECK(closed_in(worker_with(""), "10.0.0.5", "10.0.0.5 172.17.0.1 fd00::5").empty());
}

TEST_CASE("a wildcard in listen keeps that service's port open, but printed defaults do not") {
  for (const char* lines :
       {"task.listen = \"0.0.0.0:0\"", "task.listen = \"[::]:80\"", "node.local = true\ntask.listen = \"0.0.0.0:0\"",
        R"(task.service = [{ name = "a", listen = "0.0.0.0:0" }])"}) {
    CHECK(closed_in(worker_with(lines), "10.0.0.5").empty());
  }
  const std::string two = R"(task.service = [{name="a", backend="a", listen="0.0.0.0:0"}, {name="b", backend="b"}])";
  CHECK(closed_in(worker_with("task.listen = \"0.0.0.0:0\"\n" + two), "10.0.0.5") == kAllPublic);
  const std::string printed = values_text(task_with("worker.command = [\"w\"]\ngossip.join = \"10.0.0.1\""));
  CHECK(closed_in(task_with(printed).config, "10.0.0.5") == kAllPublic);
}

TEST_CASE("a local task's port is closed on private addresses too") {
  CHECK(closed_in(worker_with("node.local = true"), "127.0.0.1", "::1 10.0.0.5 203.0.113.5") == "10.0.0.5 203.0.113.5");
}

TEST_CASE("a port stays open on the only address to which an advertised gateway can forward") {
  const Config config = worker_with("gossip.advertise = \"10.9.9.9\"");
  CHECK(closed_in(config, "10.9.9.9", "127.0.0.1 203.0.113.5 2001:db8::5") == "2001:db8::5");
  CHECK(closed_in(config, "10.9.9.9") == kAllPublic);
  // The host has lost the address that it advertises.
  CHECK(closed_in(worker_with(""), "10.9.9.9", "127.0.0.1 203.0.113.5") == "203.0.113.5");
}

}  // namespace shoal::config::closed_addresses_test
