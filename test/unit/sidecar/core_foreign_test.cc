// Tests how the sidecar treats HAProxy servers that shoal did not create but that have the address of a task.
#include <doctest/doctest.h>

#include "base/pattern.h"
#include "harness.h"

namespace core_foreign_test {

using namespace shoal;
using namespace shoal::sidecar;

namespace {

Options adopting() {
  Options options = Harness::default_options();
  options.adopt = {NamePattern("c1"), NamePattern("node-*")};
  return options;
}

/// Adds a server at 10.0.0.`last` directly to HAProxy, with weight 1 and no health check, as shoal's predecessor (a
/// prototype in Go) does.
test::FakeHaproxy::Server& put(Harness& h, const std::string& name, int last, std::uint16_t port = 8080) {
  test::FakeHaproxy::Server server;
  server.name = name;
  server.addr = "10.0.0." + std::to_string(last);
  server.port = port;
  server.id = 4000 + static_cast<std::uint32_t>(last);
  server.admin = 0;
  server.weight = 1;
  return h.haproxy().put("shoal", server);
}

int count(const Harness& h, EventKind kind) {
  int n = 0;
  for (const Event& event : h.events) n += event.kind == kind ? 1 : 0;
  return n;
}

}  // namespace

TEST_CASE("A pattern's star stands for any characters") {
  CHECK(fits_pattern("c1", "c1"));
  CHECK(!fits_pattern("c1", "c12"));
  CHECK(!fits_pattern("c12", "c1"));
  CHECK(fits_pattern("node-*", "node-a"));
  CHECK(fits_pattern("node-*", "node-"));
  CHECK(!fits_pattern("node-*", "other-node-a"));
  CHECK(fits_pattern("*node*b", "a-node-ab-b"));
  CHECK(!fits_pattern("*node*b", "a-node-ab-c"));
  CHECK(fits_pattern("**", "x"));
  CHECK(!fits_pattern("", "x"));
}

TEST_CASE("One that shoal may not touch is told of once, and left alone") {
  Harness h;
  put(h, "node-a", 1);
  put(h, "elsewhere", 2);
  h.serve("web-1", 1);
  h.run(1min);
  CHECK(count(h, EventKind::kForeignServer) == 1);
  REQUIRE(h.core->instance(0).strangers().size() == 1);
  CHECK(h.core->instance(0).strangers()[0].server == "node-a");
  CHECK(h.core->instance(0).strangers()[0].node == "web-1");
  CHECK(h.sent("node-a") == 0);
  CHECK(h.sent("elsewhere") == 0);
  h.haproxy().find("shoal", "node-a")->weight = 0;  // A server with weight 0 gets no requests, so it is not reported.
  h.run(6s);
  CHECK(h.core->instance(0).strangers().empty());
}

TEST_CASE("One that may be taken over goes once shoal's own serves, with the care of any other") {
  Harness h(adopting());
  put(h, "node-a", 1).sessions = 1;
  put(h, "node-b", 2);
  h.answer_coming = false;
  h.member("web-1", 1);
  h.announce("web-1", Harness::word(1, 1));
  h.run(900ms);
  CHECK(h.sent("node-a") == 0);  // node-a stays until shoal's own server is in rotation.
  h.answer_coming = true;
  h.run(3s);
  REQUIRE(h.standing("web-1").in_rotation);
  CHECK(h.haproxy().find("shoal", "node-a")->admin == 1);
  CHECK(h.haproxy().find("shoal", "node-a")->weight == 0);
  CHECK(count(h, EventKind::kForeignTaken) == 1);
  h.run(1min);
  CHECK(h.haproxy().find("shoal", "node-a") != nullptr);  // node-a still has a request in flight.
  h.haproxy().find("shoal", "node-a")->sessions = 0;
  h.run(1s);
  CHECK(h.haproxy().find("shoal", "node-a") == nullptr);
  CHECK(h.haproxy().find("shoal", "node-b")->weight == 1);  // node-b is left alone, because no task has its address.
  CHECK(count(h, EventKind::kForeignServer) == 0);
}

TEST_CASE("It leaves with its task although shoal's own never served, and its requests count for the drain") {
  Harness h(adopting());
  put(h, "c1", 1).sessions = 2;
  h.coming_result = ConnectResult::kTimedOut;
  h.member("web-1", 1);
  h.announce("web-1", Harness::word(1, 1));
  h.run(5s);
  CHECK(h.haproxy().find("shoal", "c1")->admin == 0);
  h.depart("web-1", 1, 2);
  h.run(5s);
  CHECK(h.haproxy().find("shoal", "c1")->admin == 1);
  CHECK(h.standing("web-1").out);
  CHECK(!h.standing("web-1").drained);
  CHECK(h.standing("web-1").in_flight == 2);
  h.events.clear();
  h.haproxy().find("shoal", "c1")->sessions = 0;
  h.run(1s);
  CHECK(h.standing("web-1").drained);
  CHECK(count(h, EventKind::kStandingChanged) > 0);
}

TEST_CASE(
    "One that the configuration refers to stays in maintenance, said once, and is taken out again after a reload") {
  Harness h(adopting());
  put(h, "c1", 1).is_referred_to = true;
  h.serve("web-1", 1);
  h.run(5min);
  CHECK(h.haproxy().find("shoal", "c1")->admin == 1);
  CHECK(h.sent("del server shoal/c1") == 1);
  CHECK(count(h, EventKind::kForeignKept) == 1);
  h.haproxy().reload();
  put(h, "c1", 1).is_referred_to = true;  // The reload restores c1 from haproxy.cfg.
  h.run(5s);
  CHECK(h.standing("web-1").in_rotation);
  CHECK(h.haproxy().find("shoal", "c1")->admin == 1);
}

TEST_CASE("After a restart of HAProxy it serves until shoal's own does") {
  Harness h(adopting());
  put(h, "c1", 1);
  h.serve("web-1", 1);
  h.run(1min);
  REQUIRE(h.haproxy().count("shoal") == 1);
  h.haproxy().restart();
  put(h, "c1", 1);
  h.haproxy().commands.clear();
  h.run(5s);
  const auto& lines = h.haproxy().commands;
  const auto first = [&](const std::string& text) {
    return std::find_if(lines.begin(), lines.end(), [&](const auto& l) { return l.rfind(text, 0) == 0; });
  };
  CHECK(first("add server shoal/shoal-web-1") < first("set server shoal/c1 weight 0"));
  CHECK(first("set server shoal/c1 weight 0") != lines.end());
}

TEST_CASE("Where servers are many, too, another one at a newcomer's place is found when that comes") {
  Options options = adopting();
  // Make the sidecar query single servers instead of the whole server table, as it does when there are many servers.
  options.rows_for_a_question = 1;
  options.reconcile_interval = 1h;
  Harness h(options);
  h.run(10ms);
  h.serve("web-1", 1);
  put(h, "c1", 2);
  h.serve("web-2", 2);
  h.run(1s);
  CHECK(count(h, EventKind::kForeignTaken) == 1);
}

}  // namespace core_foreign_test
