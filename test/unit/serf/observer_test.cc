// Tests the observer, a gossip node that reads the member list and sends queries without joining the cluster. Also
// tests how members handle an observer's queries.
#include <doctest/doctest.h>

#include <set>

#include "serf/node.h"
#include "support/lone_node.h"

namespace shoal::serf::observer_test {
namespace {

using test::encoded;
using test::Lines;
using test::LoneNode;
using test::Memory;
using test::peer;
using test::StateEntry;
using test::user;

constexpr std::uint8_t kSuspect = 1, kDead = 2, kLeft = 3;
constexpr std::uint32_t kOfObserver = wire::kQueryFlagNoBroadcast | wire::kQueryFlagObserver;

class Observer : public LoneNode {
 public:
  explicit Observer(const NodeOptions& options = observing()) : LoneNode({}, options) {}

  static NodeOptions observing() {
    NodeOptions out = options();
    out.swim.is_observer = true;
    out.swim.members_max = 256;
    out.swim.timing.push_pull_interval = 1h;
    return out;
  }

  /// Runs a push/pull (a full state exchange) with 10.0.0.2, which responds with `entries` and `state`. Returns the
  /// messages that the observer sent, as text.
  Lines pull(const std::vector<StateEntry>& entries, Bytes state = {}) {
    command([&] { node.join(now, peer(2), out()); });
    const swim::StreamId id = connects.rbegin()->first;
    command([&] { node.on_stream_connected(now, id, out()); });
    const Memory answer = test::push_pull(entries, false, state);
    command([&] { node.on_stream_bytes(now, id, answer, out()); });
    return test::stream_lines(streams[id], {}, wire::StreamSide::kInitiator);
  }
};

wire::Query query_in(const Memory& datagram) {
  wire::Query query;
  REQUIRE(wire::decode(Bytes(datagram).subspan(2), query));
  return query;
}

TEST_CASE("an observer copies the table, tells nothing of itself, and sends no datagram by itself") {
  Observer me;
  CHECK(me.pull({{"a", peer(2)}, {"b", peer(3), kSuspect}, {"c", peer(4), kDead}, {"bad", peer(5), 9}}) ==
        Lines{"push-pull sync nodes 0 state 0"});
  me.hear(encoded(wire::Ping{7, "me"}));
  me.hear(test::alive({1, "x", peer(9)}));
  me.hear(user(test::query({.flags = wire::kQueryFlagAck})));
  me.run_for(2min);
  CHECK(Lines{me.status("a"), me.status("b"), me.status("c"), me.status("bad"), me.status("x")} ==
        Lines{"alive", "alive", "failed", "unknown", "unknown"});
  CHECK(me.sent.empty());
  CHECK(me.queries.empty());
  CHECK(me.connects.size() == 1);
  swim::StreamId id = 0;
  CHECK_FALSE(me.node.on_stream_accepted(me.now, peer(9), id, me.out()));
}

TEST_CASE("an observer follows deaths and returns, and believes no stale table") {
  Observer me;
  me.pull({{"a", peer(2)}, {"b", peer(3)}});
  me.pull({{"a", peer(2)}, {"b", peer(7), kLeft}});
  CHECK(me.status("b") == "alive");
  me.pull({{"a", peer(2)}, {"b", peer(3), kDead}});
  me.pull({{"a", peer(2)}, {"b", peer(3)}, {"me", peer(8)}});
  CHECK(me.status("b") == "failed");
  CHECK(me.node.name() == "me");
  me.pull({{"a", peer(2)}, {"b", peer(3), 0, 2}});
  CHECK(me.status("b") == "alive");
}

TEST_CASE("a member that nobody mentions any more has failed, but not by one partner's ignorance") {
  Observer me;
  me.pull({{"a", peer(2)}, {"b", peer(3)}});
  me.run_for(20s);
  me.pull({{"a", peer(2)}});
  CHECK(me.status("b") == "alive");
  me.run_for(20s);
  me.pull({{"a", peer(2)}});
  CHECK(Lines{me.status("a"), me.status("b")} == Lines{"alive", "failed"});
}

TEST_CASE("an observer knows the long gone by name, and hands a force-leave and an event to members") {
  Memory state(256);
  ByteWriter writer(state);
  wire::SerfStateWriter lists(writer, {9, 1, 1}, 3, 1, 0);
  for (const char* name : {"a", "failed", "left"}) lists.status(name, 3);
  lists.left("left");
  Observer me;
  me.pull({{"a", peer(2)}, {"b", peer(3)}}, writer.written());
  CHECK(Lines{me.status("a"), me.status("failed"), me.status("left")} == Lines{"alive", "failed", "left"});
  CHECK_FALSE(me.node.swim().is_sending());
  const LamportTime ltime = me.node.clock();
  CHECK(ltime >= 9);
  me.command([&] { CHECK(me.node.force_leave(me.now, "failed", true, me.out())); });
  REQUIRE_FALSE(me.sent.empty());
  CHECK(me.sent[0].bytes == user(encoded(wire::LeaveIntent{ltime, "failed", true})));
  CHECK(me.node.swim().is_sending());
  CHECK(me.connects.rbegin()->second == peer(2));
  me.forget();
  me.command([&] { CHECK(me.node.user_event(me.now, "deploy", {}, false, me.out())); });
  REQUIRE_FALSE(me.sent.empty());
  CHECK(me.sent[0].bytes == user(encoded(wire::UserEvent{1, "deploy"})));
}

TEST_CASE("an observer's query goes to each living member, in bursts, three times, and takes their answers") {
  std::vector<StateEntry> entries = {{"dead", peer(250), kDead}};
  for (std::uint8_t i = 2; i < 202; ++i) entries.push_back({"m" + std::to_string(i), peer(i)});
  Observer me;
  me.pull(entries);
  QueryToken token = 0;
  me.command([&] { token = me.node.key_query(me.now, KeyOperation::kList, {}, me.out()); });
  CHECK(me.sent.size() == 64);
  me.run_for(100ms);
  std::set<std::string> asked;
  for (const auto& sent : me.sent) asked.emplace(to_text(sent.to).view());
  CHECK(asked.size() == 200);
  const wire::Query query = query_in(me.sent[0].bytes);
  CHECK(query.flags == kOfObserver);
  me.hear(user(encoded(wire::QueryResponse{query.ltime, query.id, "m2", 0, {}})));
  REQUIRE(me.responses.size() == 1);
  CHECK(me.responses[0].token == token);
  me.run_for(1min);
  CHECK(me.sent.size() == 600);

  me.forget();
  const std::string_view names[] = {"m7", "dead", "unknown"};
  me.command([&] { me.node.query(me.now, {.name = "q", .nodes = names}, me.out()); });
  me.command([&] { me.node.query_direct(me.now, peer(8), Route::kStream, {.name = "q"}, me.out()); });
  me.run_for(1min);
  REQUIRE(me.sent.size() == 2);
  CHECK(me.sent[0].to == peer(7));
  CHECK(me.sent[1].to == peer(8));
}

TEST_CASE("a member answers an observer where its datagram came from, if that is allowed and first hand") {
  NodeOptions options = LoneNode::options();
  options.swim.allow.push_back(*Cidr::parse("10.0.0.0/25"));
  LoneNode me({}, options);
  me.hear(user(test::query({.id = 1, .flags = kOfObserver})), peer(50, 20001));
  me.hear(user(test::query({.id = 2, .flags = kOfObserver})), peer(200));
  me.hear(user(test::query({.id = 3, .flags = wire::kQueryFlagObserver})), peer(50));
  me.hear(user(test::query({.id = 4, .flags = wire::kQueryFlagNoBroadcast})), peer(50));
  REQUIRE(me.queries.size() == 2);
  CHECK(me.queries[0].ref.from_observer);
  CHECK(me.queries[0].ref.reply_to == peer(50, 20001));
  CHECK_FALSE(me.queries[1].ref.from_observer);
  CHECK(me.queries[1].ref.reply_to == peer(9));
  CHECK(me.foreign.size() == 1);
}

}  // namespace
}  // namespace shoal::serf::observer_test
