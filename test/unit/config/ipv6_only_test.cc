#include "config/ipv6_only.h"

#include <doctest/doctest.h>

namespace shoal::config::ipv6_only_test {
namespace {

Config on_ipv6(const std::string& text, bool has_v4_loopback = true, const std::string& seed = "a") {
  Sources sources;
  sources.file_name = "shoal.toml";
  sources.file_text = "role = \"task\"\ngossip.join = [\"" + seed + "\"]\n" + text;
  sources.random_hex = "00000";
  Loaded loaded = load(sources);
  REQUIRE(loaded.errors.empty());
  default_to_ipv6(loaded, has_v4_loopback);
  return loaded.config;
}

const std::string worker = "worker.command = [\"w\"]\n";

std::string text_of(const Endpoint& place) { return std::string(to_text(place).view()); }

TEST_CASE("addresses that nobody has set take IPv6") {
  for (const char* seed : {"a", "fd00::1", "127.0.0.1"}) {
    const Config config = on_ipv6(worker, true, seed);
    CHECK(config.is_host_ipv6_only);
    CHECK(to_text(config.gossip.bind.addr).view() == "::");
    CHECK(text_of(config.task.listen) == "[::]:0");
    CHECK(text_of(config.task.services[0].listen) == "[::]:0");
  }
  CHECK(text_of(on_ipv6(worker + "task.listen = 3000").task.services[0].listen) == "[::]:3000");
  CHECK(text_of(on_ipv6("task.attach = 9000").task.services[0].listen) == "[::]:9000");
}

TEST_CASE("addresses that are set stay") {
  const Config config = on_ipv6(worker + "gossip.bind = \"0.0.0.0\"\ntask.listen = \"0.0.0.0:8080\"");
  CHECK(config.gossip.bind.addr.is_v4());
  CHECK(text_of(config.task.services[0].listen) == "0.0.0.0:8080");
  CHECK(text_of(on_ipv6("task.attach = \"127.0.0.1:9000\"").task.listen) == "127.0.0.1:9000");
}

TEST_CASE("a seed on another host by IPv4 keeps the defaults") {
  const Config config = on_ipv6(worker, true, "10.0.0.1");
  CHECK_FALSE(config.is_host_ipv6_only);
  CHECK(config.gossip.bind.addr.is_v4());
  CHECK(config.task.listen.addr.is_v4());
}

TEST_CASE("a port alone in http.bind means ::1 only where there is no 127.0.0.1") {
  const auto http = [](const std::string& bind, bool has_v4_loopback) {
    return text_of(on_ipv6(worker + "http.bind = \"" + bind + "\"", has_v4_loopback).http.bind.value_or(Endpoint{}));
  };
  CHECK(http("7980", true) == "127.0.0.1:7980");
  CHECK(http("7980", false) == "[::1]:7980");
  CHECK(http("0.0.0.0:7980", false) == "0.0.0.0:7980");
}

}  // namespace
}  // namespace shoal::config::ipv6_only_test
