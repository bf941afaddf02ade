#include "sidecar/tasks/key_facts.h"

#include <set>
#include <string>

#include "harness.h"

namespace shoal::sidecar::key_facts_test {
namespace {

/// Feeds simulated etcd keys through KeyFacts into a sidecar that manages a fake HAProxy.
struct Store {
  Harness h;
  KeyFacts facts{KeyFacts::Options{}};

  static KeyValue at(int host, std::uint16_t port = 8080) { return {{Harness::host(host), port}, {}, 100, false}; }
  void put(std::string_view key, const KeyValue& value) {
    facts.put(h.now, key, value);
    tell();
  }
  void remove(std::string_view key) {
    facts.remove(h.now, key);
    tell();
  }
  void tell() {
    for (KeyFact said; facts.next(said);) h.key(said);
  }
  /// Advances the clock. Then, for each key that has changed its address, retires the old server if the new server is
  /// in rotation. The real sidecar does this after each iteration of its event loop.
  void run(Duration duration) {
    h.run(duration);
    facts.end_moves([this](std::string_view node) { return h.standing(node, 0).in_rotation; });
    tell();
    h.run(1ms);
  }
  int serving(std::string_view text = "") {
    int count = 0;
    h.core->each_server([&](const ServerView& server) {
      count += server.observed.in_rotation() && server.server.find(text) != std::string_view::npos ? 1 : 0;
    });
    return count;
  }
};

TEST_CASE("A key's tags are news by themselves, and stay with its node until that is forgotten") {
  KeyFacts facts{KeyFacts::Options{}};
  KeyFact said;
  REQUIRE(facts.put(Instant{}, "a", Store::at(1), {{"version", "v1"}}));
  REQUIRE(facts.next(said));
  CHECK_FALSE(facts.put(Instant{}, "a", Store::at(1), {{"version", "v1"}}));
  CHECK(facts.put(Instant{}, "a", Store::at(1), {{"version", "v2"}}));
  REQUIRE(facts.next(said));
  CHECK(said.node == "etcd:a");
  CHECK(facts.tag_of("etcd:a", "zone") == "");
  CHECK(facts.put(Instant{}, "a", Store::at(2), {{"version", "v3"}}));
  CHECK(facts.remove(Instant{}, "a"));
  CHECK(facts.tag_of("etcd:a", "version") == "v2");
  CHECK(facts.tag_of("etcd:a:2", "version") == "v3");
  facts.on_deadline(facts.next_deadline());
  CHECK(facts.tags_of("etcd:a").empty());
  CHECK(!facts.tag_of("etcd:a", "version"));
}

TEST_CASE("The tags of a remembered node are unknown until its key is read") {
  KeyFacts facts{KeyFacts::Options{}};
  facts.remember("etcd:a", Store::at(1).place);
  facts.settle(Instant{});
  CHECK_FALSE(facts.tag_of("etcd:a", "version").has_value());
  REQUIRE(facts.put(Instant{}, "a", Store::at(1)));
  CHECK(facts.tag_of("etcd:a", "version") == "");
  REQUIRE(facts.remove(Instant{}, "a"));
  CHECK(facts.tag_of("etcd:a", "version") == "");
}

TEST_CASE("Every key gives a name that HAProxy takes, and no two the same") {
  KeyFacts facts{KeyFacts::Options{}};
  Registry registry{RegistryOptions{}};
  std::set<std::string> nodes, servers;
  const std::string odd[] = {"web-1",
                             "",
                             "a/b",
                             "a_b",
                             "a b",
                             std::string(1, '\0'),
                             "\n",
                             "web-1:2",
                             std::string(300, 'x'),
                             std::string(301, 'x'),
                             "\xc3\xa4",
                             "etcd:web-1",
                             "x y; shutdown"};
  for (const std::string& key : odd) {
    REQUIRE(facts.put(Instant{}, key, Store::at(1, static_cast<std::uint16_t>(100 + nodes.size()))));
    KeyFact said;
    REQUIRE(facts.next(said));
    nodes.insert(std::string(said.node.view()));
    const haproxy::ServerName server = registry.server_name(said.node, 0, 65535);
    servers.insert(std::string(server.view()));
    CHECK(server.view().substr(0, 11) == "shoal-etcd:");
    CHECK(facts.key_of(said.node) == key);
  }
  CHECK(nodes.size() == std::size(odd));
  CHECK(servers.size() == std::size(odd));
  CHECK(nodes.contains("etcd:web-1"));
}

TEST_CASE("A key serves while it is there, with the weight and in the pool that it names") {
  Store s;
  s.put("web-1", Store::at(1));
  s.put("web-2", Store::at(2));
  s.run(50ms);
  CHECK(s.serving() == 2);
  KeyValue light = Store::at(1);
  light.weight = 7;
  s.put("web-1", light);
  s.run(50ms);
  CHECK(s.h.sent("shoal-etcd:web-1-8080 weight 7") == 1);
  CHECK(s.serving() == 2);
  // The sidecar probes the port of a server whose key has vanished. In this harness the port refuses connections by
  // default, so the server leaves at once.
  s.remove("web-1");
  s.run(50ms);
  CHECK(s.serving() == 1);
  light = Store::at(2);
  light.draining = true;
  s.put("web-2", light);
  s.run(50ms);
  CHECK(s.serving() == 0);
  s.put("web-2", Store::at(2));
  s.run(50ms);
  CHECK(s.serving("etcd:web-2") == 1);
}

TEST_CASE("The same value again changes nothing, and a key that moves is never without a server") {
  Store s;
  s.h.leaving_result = ConnectResult::kConnected;
  s.put("web-1", Store::at(1));
  s.run(50ms);
  const std::size_t sent = s.h.haproxy().commands.size();
  CHECK(!s.facts.put(s.h.now, "web-1", Store::at(1)));
  s.h.coming_result = ConnectResult::kTimedOut;
  s.put("web-1", Store::at(1, 9090));
  s.run(3s);
  CHECK(s.serving("etcd:web-1-8080") == 1);  // The old server stays while the new port is unreachable.
  CHECK(s.h.sent("add server") == 1);
  CHECK(sent > 0);
  s.h.coming_result = ConnectResult::kConnected;
  s.run(60s);
  CHECK(s.serving("etcd:web-1:2-9090") == 1);
  CHECK(s.serving() == 1);
  s.put("web-1", Store::at(1));  // The key moves back to its first port.
  s.run(60s);
  CHECK(s.serving("etcd:web-1-8080") == 1);
  CHECK(s.serving() == 1);
}

TEST_CASE("A key that has moved leaves no gap in its pool, which others could be held for") {
  Store s;
  s.h.leaving_result = ConnectResult::kConnected;
  s.put("a", Store::at(1));
  s.put("b", Store::at(2));
  s.run(50ms);
  s.put("b", Store::at(3));
  s.run(1s);
  CHECK(s.serving() == 2);
  s.remove("b");
  s.run(1s);
  CHECK(s.serving() == 1);
}

TEST_CASE("Backends that stop one after the other are not held for those that have ended") {
  Store s;
  for (int i = 1; i <= 4; ++i) s.put("web-" + std::to_string(i), Store::at(i));
  s.run(50ms);
  for (int i = 1; i <= 3; ++i) {
    s.h.host_result[i] = ConnectResult::kConnected;
    s.remove("web-" + std::to_string(i));  // The key is deleted while the worker finishes its requests.
    s.run(300ms);
    CHECK(s.serving() == 4 - i);
    s.h.host_result[i] = ConnectResult::kRefused;  // The worker exits.
    s.run(300ms);
  }
}

TEST_CASE("A prefix that is empty at once leaves the floor in rotation, and those that refuse go") {
  Store s;
  s.h.leaving_result = ConnectResult::kConnected;
  for (int i = 1; i <= 8; ++i) s.put("web-" + std::to_string(i), Store::at(i));
  s.run(50ms);
  REQUIRE(s.serving() == 8);
  s.h.host_result[3] = ConnectResult::kRefused;
  for (int i = 1; i <= 8; ++i) s.remove("web-" + std::to_string(i));
  s.run(30min);
  CHECK(s.serving() == 4);
  CHECK(s.serving("web-3") == 0);
  s.put("web-8", Store::at(8));
  s.run(1s);
  CHECK(s.serving("web-8") == 1);
}

TEST_CASE("Keys that are missing just after the store was away take nobody who answers, until he has had his time") {
  Store s;
  s.h.leaving_result = ConnectResult::kConnected;
  for (int i = 1; i <= 4; ++i) s.put("web-" + std::to_string(i), Store::at(i));
  s.run(50ms);
  s.facts.doubt(s.h.now + 30s);
  s.h.host_result[4] = ConnectResult::kRefused;
  for (int i = 1; i <= 4; ++i) s.remove("web-" + std::to_string(i));
  s.run(29s);
  CHECK(s.serving() == 3);
  s.put("web-1", Store::at(1));
  s.run(10s);
  CHECK(s.serving() == 2);  // haproxy.removal_floor keeps half of the four servers in rotation.
  CHECK(s.serving("web-1") == 1);
}

TEST_CASE("Two keys with one address are one server, whichever goes") {
  Store s;
  s.h.leaving_result = ConnectResult::kConnected;
  s.put("a", Store::at(1));
  s.put("b", Store::at(1));
  s.run(50ms);
  CHECK(s.serving() == 1);
  CHECK(s.serving("etcd:a") == 1);
  s.remove("b");
  s.run(50ms);
  CHECK(s.serving("etcd:a") == 1);
  s.put("b", Store::at(1));
  s.remove("a");
  s.run(1s);
  CHECK(s.serving() == 1);
  CHECK(s.serving("etcd:b") == 1);
}

TEST_CASE("Of a task that gossip and a key tell, gossip's word counts, and either may go without a change") {
  Store s;
  s.h.leaving_result = ConnectResult::kConnected;
  s.h.serve("web-1", 1);
  // Add two more servers, so that web-1 is not kept merely because too few servers would remain.
  s.h.serve("web-2", 2);
  s.h.serve("web-3", 3);
  s.put("web-1", Store::at(1));
  s.run(1s);
  CHECK(s.serving() == 3);
  CHECK(s.serving("etcd:") == 0);
  const std::size_t adds = s.h.sent("add server");
  s.h.member("web-1", 1, MemberStatus::kFailed);
  s.run(5min);
  CHECK(s.serving("shoal-web-1-") == 1);
  CHECK(s.h.sent("add server") == adds);
  CHECK(s.h.sent("state maint") == 0);
  SUBCASE("gossip finds it again") {
    s.h.member("web-1", 1);
    s.run(2min);  // The task may take a long time to announce itself again.
    s.h.announce("web-1", Harness::word(1, 2));
    s.remove("web-1");
    s.run(1min);
    CHECK(s.h.sent("add server") == adds);
    CHECK(s.h.sent("state maint") == 0);
    CHECK(s.serving() == 3);
  }
  SUBCASE("the key goes too") {
    s.remove("web-1");
    s.run(1s);
    CHECK(s.serving("web-1") == 0);
    CHECK(s.serving() == 2);
  }
  SUBCASE("gossip forgets it") {
    s.h.member("web-1", 1, MemberStatus::kReaped);
    s.run(5min);
    CHECK(s.serving("shoal-web-1-") == 1);
    CHECK(s.serving() == 3);
  }
  SUBCASE("its place refuses") {
    s.h.leaving_result = ConnectResult::kRefused;
    s.run(6s);
    CHECK(s.serving("web-1") == 0);
    CHECK(s.serving() == 2);
  }
}

TEST_CASE("A task that departs by gossip does not come back by its key") {
  Store s;
  s.h.serve("web-1", 1);
  s.put("web-1", Store::at(1));
  s.h.depart("web-1", 1, 2);
  s.run(1min);
  CHECK(s.serving() == 0);
  CHECK(s.h.sent("add server") == 1);
}

TEST_CASE("Gossip that finds a key's task later takes over without a gap") {
  Store s;
  s.h.leaving_result = ConnectResult::kConnected;
  s.put("web-1", Store::at(1));
  s.run(50ms);
  REQUIRE(s.serving("etcd:") == 1);
  s.h.answer_coming = false;
  s.h.member("web-1", 1);
  s.h.announce("web-1", Harness::word(1, 1));
  s.run(500ms);
  // The server that was added for the etcd key stays until a test connection to the task succeeds. Only then does the
  // server that gossip announced replace it.
  CHECK(s.serving("etcd:") == 1);
  s.h.answer_coming = true;
  s.run(1min);
  CHECK(s.serving("shoal-web-1-") == 1);
  CHECK(s.serving() == 1);
}

TEST_CASE("An address that another task has got since its first one failed is the key's") {
  Store s;
  s.h.leaving_result = ConnectResult::kConnected;
  s.h.serve("old", 1);
  s.h.member("old", 1, MemberStatus::kFailed);
  s.run(1s);
  s.put("new", Store::at(1));
  s.run(1s);
  CHECK(s.serving("etcd:new") == 1);
  CHECK(s.serving() == 1);
}

TEST_CASE("What is remembered keeps its name, and what the store has lost is weighed as a failure") {
  Store s;
  s.h.leaving_result = ConnectResult::kConnected;
  for (int i = 1; i <= 3; ++i) {
    LastServer server;
    server.node.assign_cut("etcd:web-" + std::to_string(i) + (i == 1 ? ":2" : ""));
    server.addr = Harness::host(i);
    server.word = Harness::word(0, 0);
    s.h.remember(server);
    s.facts.remember(server.node, {server.addr, 8080});
  }
  s.run(10min);  // etcd is unreachable during this time.
  CHECK(s.serving() == 3);
  s.put("web-1", Store::at(1));
  s.put("web-2", Store::at(2));
  s.facts.settle(s.h.now);
  s.tell();
  s.h.cluster_ready();
  s.run(1s);
  CHECK(s.serving() == 2);
  CHECK(s.serving("etcd:web-3") == 0);
  CHECK(s.serving("etcd:web-1") + s.serving("etcd:web-2") == 2);
  CHECK(s.h.sent("add server") == 3);
}

TEST_CASE("Those that are gone are forgotten, early where there is no room") {
  KeyFacts::Options options;
  options.nodes_max = 2;
  KeyFacts facts(options);
  KeyFact said;
  const auto last = [&] {
    while (facts.next(said)) {
    }
    return said;
  };
  facts.put(Instant{}, "a", Store::at(1));
  facts.remove(Instant{}, "a");
  CHECK(last().status == MemberStatus::kFailed);
  REQUIRE(facts.next_deadline() == Instant{} + 10min);
  facts.on_deadline(Instant{} + 10min);
  CHECK(last().status == MemberStatus::kReaped);
  CHECK(facts.next_deadline() == kNever);
  facts.put(Instant{}, "b", Store::at(2));
  facts.put(Instant{}, "c", Store::at(3));
  facts.remove(Instant{}, "b");
  last();
  facts.put(Instant{}, "d", Store::at(4));
  REQUIRE(facts.next(said));
  CHECK(said.status == MemberStatus::kReaped);
  CHECK(said.node == "etcd:b");
}

}  // namespace
}  // namespace shoal::sidecar::key_facts_test
