// Tests node ids, which distinguish a gossip node from an earlier node that had the same address. The tests check how a
// node handles messages addressed to another id, and that it puts the recipient's id into its own messages.
#include "swim/node_id.h"

#include <doctest/doctest.h>

#include "support/lone_core.h"

namespace shoal::swim::node_id_test {
namespace {

using test::encoded;
using test::Lines;
using test::LoneCore;
using test::Memory;
using test::peer;

constexpr NodeId kOwnId = 11;
constexpr NodeId kEarlierId = 12;
constexpr NodeId kMemberId = 22;

Options with_id() {
  Options options = LoneCore::options();
  options.id = kOwnId;
  return options;
}

std::string meta_with(NodeId id) {
  std::array<std::uint8_t, kIdBytes> memory{};
  ByteWriter meta(memory);
  put_id(meta, id);
  return std::string(as_text(meta.written()));
}

Memory datagram_for(NodeId to, std::initializer_list<Bytes> messages) {
  wire::PacketSealer sealer(false);
  sealer.begin({});
  REQUIRE(sealer.add(encoded(wire::Nack{.to = to})));
  for (const Bytes message : messages) REQUIRE(sealer.add(message));
  Memory out(wire::kPacketBudget);
  out.resize(sealer.finish(false, out));
  return out;
}

/// Starts rejoining the cluster through "member" at 10.0.0.2, and stops once the initial ping is sent. Returns the TCP
/// stream that carries the ping.
StreamId begin_rejoin(LoneCore& me) {
  me.command([&](Outbox& out) { me.core.rejoin(me.now, "member", {peer(2), kMemberId}, true, out); });
  REQUIRE(me.streams.size() == 1);
  const StreamId stream = me.streams.begin()->first;
  me.connected(stream);
  return stream;
}

std::uint32_t seq_no_of_ping(LoneCore& me, StreamId stream) {
  const Lines said = test::stream_lines(me.streams[stream].written, {}, wire::StreamSide::kInitiator);
  REQUIRE(test::word(said.at(0), 0) == "ping");
  return test::number(said[0], 1);
}

TEST_CASE("the id is the end of the Meta, unless the tags leave no room") {
  LoneCore me(with_id());
  for (const std::size_t size : {std::size_t{0}, kMetaBytesMax - kIdBytes, kMetaBytesMax - kIdBytes + 1}) {
    me.command([&](Outbox& out) { me.core.set_meta(me.now, Memory(size, 'x'), out); });
    const bool has_room = size + kIdBytes <= kMetaBytesMax;
    CHECK(id_in(me.core.self().meta()) == (has_room ? kOwnId : kNoId));
    CHECK(me.core.self().meta().size() == (has_room ? size + kIdBytes : size));
  }
}

TEST_CASE("news for another id is dropped, and news for ours or for nobody's is taken") {
  LoneCore me(with_id());
  me.hear(datagram_for(kEarlierId, {test::alive({1, "foreign", peer(5)})}));
  CHECK(me.state("foreign") == "unknown");
  CHECK(me.refused(Refusal::kWrongNode) == 1);
  me.hear(datagram_for(kOwnId, {test::alive({1, "ours", peer(6)})}));
  me.hear(test::alive({1, "of-an-agent", peer(7)}));
  CHECK(me.state("ours") == "alive");
  CHECK(me.state("of-an-agent") == "alive");
}

TEST_CASE("news for a member of this cluster that had our address is taken, but its ping is not acked") {
  LoneCore me(with_id());
  me.hear(test::alive({1, "earlier", peer(1), meta_with(kEarlierId)}));
  me.quiet();
  me.hear(datagram_for(kEarlierId, {encoded(wire::Ping{7, "earlier"}), test::alive({1, "ours", peer(6)})}));
  CHECK(me.sent.at(0).parts == Lines{"nack 7"});
  CHECK(me.state("ours") == "alive");
}

TEST_CASE("an old accusation is answered to its sender's id, or not at all") {
  LoneCore me(with_id());
  me.hear(test::alive({1, "member", peer(2), meta_with(kMemberId)}));
  me.hear(test::suspect(5, "me", "member"));
  me.quiet();
  me.hear(datagram_for(kOwnId, {test::suspect(5, "me", "member")}), peer(3));
  CHECK(me.sent.empty());
  me.hear(datagram_for(kOwnId, {test::suspect(5, "me", "member")}), peer(2));
  CHECK(me.sent.at(0).parts.at(0) == "to 22");
}

TEST_CASE("a member that has a new id and no higher incarnation is shown its old record") {
  LoneCore me(with_id());
  me.hear(test::alive({3, "member", peer(2), meta_with(kMemberId)}));
  me.quiet();
  me.hear(test::alive({3, "member", peer(2), meta_with(33)}), peer(9));
  me.hear(test::alive({3, "member", peer(2), meta_with(kMemberId)}), peer(2));
  CHECK(me.sent.empty());
  me.hear(test::alive({3, "member", peer(2), meta_with(33)}), peer(2));
  CHECK(me.sent.at(0).parts == Lines{"to 33", "alive 3 member 10.0.0.2:7946 meta c100000016"});
}

TEST_CASE("a new member is shown the leave of its name, and a member refutes such a leave to its sender") {
  LoneCore me(with_id());
  me.hear(test::alive({1, "member", peer(2), meta_with(kMemberId)}));
  me.hear(test::alive({1, "agent", peer(3)}));
  me.quiet();
  me.hear(test::dead(3, "agent", "agent"));
  CHECK(me.sent.empty());
  me.hear(datagram_for(kOwnId, {test::dead(3, "me", "me")}), peer(2));
  CHECK(me.sent.at(0).parts.at(1).starts_with("alive 4 me"));
  me.hear(test::dead(3, "member", "member"));
  CHECK(me.sent.at(1).parts.at(0) == "to 22");
  CHECK(me.sent.at(1).parts.at(1).starts_with("dead 3 member"));
}

TEST_CASE("a ping for another id gets a nack without news, even under our name") {
  LoneCore me(with_id());
  const Endpoint sender = peer(5);
  me.hear(datagram_for(kEarlierId, {encoded(wire::Ping{7, "me", sender.addr.raw(), sender.port, "foreign"})}));
  REQUIRE(me.sent.size() == 1);
  CHECK(me.sent[0].parts == Lines{"nack 7"});
  CHECK(test::only(me.news, "stranger").empty());
  CHECK(me.exchange(encoded(wire::Ping{.seq_no = 8, .node = "me", .to = kEarlierId})) == Lines{"nack 8"});
  CHECK(me.exchange(encoded(wire::Ping{.seq_no = 9, .node = "me", .to = kOwnId})) == Lines{"ack 9"});
}

TEST_CASE("a push/pull for another id gets no state") {
  LoneCore me(with_id());
  CHECK(me.exchange(encoded(wire::PushPullHeader{.to = kEarlierId})).empty());
  CHECK(!me.exchange(encoded(wire::PushPullHeader{.to = kOwnId})).empty());
}

TEST_CASE("a probe names the member's id, and a nack from its address says that it is replaced") {
  LoneCore me(with_id());
  me.hear(test::alive({1, "member", peer(2), meta_with(kMemberId)}));
  me.quiet();
  const Lines parts = me.run_until_sent("ping").parts;
  REQUIRE(parts.size() == 2);
  CHECK(parts[0] == "to 22");
  me.hear(encoded(wire::Nack{test::number(parts[1], 1)}), peer(2));
  CHECK(test::only(me.news, "replaced") == Lines{"replaced member"});
}

TEST_CASE("a remembered address gets our state only after the member has answered there") {
  LoneCore me(with_id());
  const StreamId stream = begin_rejoin(me);
  SUBCASE("the member") {
    me.stream_in(stream, encoded(wire::Ack{seq_no_of_ping(me, stream), {}}));
    REQUIRE(me.streams.size() == 2);
    const StreamId second = me.streams.rbegin()->first;
    me.connected(second);
    CHECK(test::stream_lines(me.streams[second].written, {}, wire::StreamSide::kInitiator).at(0) ==
          "push-pull join nodes 1 state 0");
  }
  SUBCASE("another shoal") {
    me.stream_in(stream, encoded(wire::Nack{seq_no_of_ping(me, stream)}));
    CHECK(me.streams.size() == 1);
    CHECK(test::only(me.news, "not-joined") == Lines{"not-joined 10.0.0.2:7946 another node has this address now"});
  }
  SUBCASE("a stock agent of another name, which hangs up") {
    me.stream_closed(stream);
    CHECK(me.streams.size() == 1);
    CHECK(test::only(me.news, "not-joined").size() == 1);
  }
}

}  // namespace
}  // namespace shoal::swim::node_id_test
