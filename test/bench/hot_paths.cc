// Runs shoal's most frequent operations, so that test/bench/instructions can count their instructions.
//
//   hot-paths                lists the operations with their descriptions
//   hot-paths NAME           runs an operation many times, and prints the number of times
//   hot-paths NAME slower    adds a checksum per datagram to `packet-in`, to test that a regression is detected
//
// Runs are deterministic. They do not depend on the clock, on randomness or on the order of a hash table.
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

#include "bench/counted.h"
#include "bench/sidecar_stage.h"
#include "support/lone_node.h"
#include "wire/crc32.h"

// callgrind counts from this function's entry to its return, so the function must not be inlined or end in a tail call.
extern "C" [[gnu::noinline]] void shoal_counted(void (*call)(const void*), const void* with) {
  call(with);
  asm volatile("" ::: "memory");
}

namespace shoal::bench {
namespace {

using test::LoneNode;
using test::Memory;
using test::peer;

constexpr std::string_view kKey = "0123456789abcdef0123456789abcdef";
constexpr int kMembers = 100;
constexpr std::uint32_t kServers = 1000;

bool is_slower = false;

std::string member_name(int i) { return "task-" + std::to_string(i); }
Endpoint member_place(int i) { return peer(static_cast<std::uint8_t>(i + 2)); }

/// Returns options for a node whose periodic timers do not fire during the run. `sealed` enables encryption.
serf::NodeOptions still(bool sealed = false) {
  serf::NodeOptions out = LoneNode::options();
  out.swim.members_max = 1024;
  out.swim.timing.probe_interval = out.swim.timing.push_pull_interval = out.swim.timing.gossip_interval = 24h;
  if (sealed) {
    FixedBytes<wire::kAeadKeyBytesMax> key;
    SHOAL_ASSERT(key.assign(as_bytes(kKey)));
    out.swim.keys.push_back(key);
  }
  return out;
}

/// Returns a gossip datagram with updates about three members.
Memory gossip_of(LoneNode& me, int round) {
  wire::PacketSealer sealer(false);
  sealer.begin(me.secrets.security());
  for (int i = 0; i < 3; ++i) {
    const int member = (round * 3 + i) % kMembers;
    const auto incarnation = static_cast<std::uint32_t>(2 + round);
    const Memory tags = LoneNode::encode_tags({{"role", "task"}, {"shoal", "1"}, {"round", std::to_string(round)}});
    SHOAL_ASSERT(
        sealer.add(test::alive({incarnation, member_name(member), member_place(member), std::string(as_text(tags))})));
  }
  Memory out(2048);
  out.resize(sealer.finish(true, out));
  return out;
}

void meet_members(LoneNode& me) {
  for (int i = 0; i < kMembers; ++i) {
    me.hear(me.secrets.packet(test::alive({1, member_name(i), member_place(i)})));
  }
  me.forget();
}

int hear_gossip(bool sealed) {
  constexpr int kRounds = 1000;
  LoneNode me({}, still(sealed));
  meet_members(me);
  for (int round = 0; round < kRounds; ++round) {
    const Memory datagram = gossip_of(me, round);
    me.command([&] {
      counted([&] {
        if (is_slower && wire::crc32(datagram) == 0) return;
        me.node.on_packet(me.now, peer(2), datagram, me.out());
      });
    });
  }
  SHOAL_ASSERT(me.events.size() == std::size_t{3} * kRounds);  // No update was ignored as already known.
  return kRounds;
}
int packet_in() { return hear_gossip(false); }
int sealed_packet_in() { return hear_gossip(true); }

int tell_gossip(bool sealed) {
  serf::NodeOptions options = still(sealed);
  options.swim.timing.gossip_interval = 200ms;
  LoneNode me({}, options);
  meet_members(me);
  for (int round = 0; round < 300; ++round) {
    me.hear(gossip_of(me, round), peer(2));
    me.now = std::max(me.now, me.node.next_deadline());
    me.command([&] { counted([&] { me.node.on_deadline(me.now, me.out()); }); });
  }
  SHOAL_ASSERT(me.sent.size() > 800);
  return static_cast<int>(me.sent.size());
}
int packet_out() { return tell_gossip(false); }
int sealed_packet_out() { return tell_gossip(true); }

/// Lets two nodes probe each other. Counts the timer, the ping and the ack on both the sender and the receiver.
int probe() {
  serf::NodeOptions options = still();
  options.swim.timing.probe_interval = 1s;
  LoneNode a({}, options);
  options.swim.name = swim::NodeName("other");
  options.swim.advertise = peer(2);
  LoneNode b({}, options);
  a.know("other", 2);
  b.know("me", 1);
  const auto deliver = [](LoneNode& from, LoneNode& to, const Endpoint& source) {
    const std::vector<LoneNode::Sent> sent = std::exchange(from.sent, {});
    for (const LoneNode::Sent& packet : sent) {
      to.command([&] { counted([&] { to.node.on_packet(to.now, source, packet.bytes, to.out()); }); });
    }
    return !sent.empty();
  };
  const Instant end = a.now + 500s;
  for (;;) {
    const Instant next = std::min(a.node.next_deadline(), b.node.next_deadline());
    if (next > end) break;
    a.now = b.now = std::max({a.now, b.now, next});
    for (LoneNode* node : {&a, &b}) {
      if (node->node.next_deadline() > node->now) continue;
      node->command([&] { counted([&] { node->node.on_deadline(node->now, node->out()); }); });
    }
    while (deliver(a, b, peer(1)) || deliver(b, a, peer(2))) {
    }
  }
  const swim::Counters &ours = a.node.swim().counters(), &theirs = b.node.swim().counters();
  SHOAL_ASSERT(ours.probes > 300 && theirs.probes > 300 && ours.probes_failed + theirs.probes_failed == 0);
  return static_cast<int>(ours.probes + theirs.probes);
}

announce::Announcement word_of(std::uint32_t task, std::uint64_t nonce = 0) {
  announce::Announcement out;
  out.port = 8080;
  out.generation = {std::uint64_t{1'700'000'000'000} + task, 1};
  out.nonce = nonce;
  return out;
}
Endpoint task_place(std::uint32_t task) {
  return {IpAddress::v4(10, 1, static_cast<std::uint8_t>(task / 250), static_cast<std::uint8_t>(task % 250 + 1)), 7946};
}
std::string task_name(std::uint32_t task) { return "web-" + std::to_string(task); }
Memory encoded_word(const announce::Announcement& word) {
  Memory memory(announce::kPayloadBytesMax);
  memory.resize(announce::encode(word, memory).size());
  return memory;
}

/// Returns a sidecar whose HAProxy has `servers` tasks in rotation, with room for `more`. If `counts` is true, the
/// instructions of this setup are counted.
std::unique_ptr<SidecarStage> with_servers(std::uint32_t servers, Duration reconcile_interval, std::uint32_t more = 0,
                                           bool counts = false) {
  auto stage = std::make_unique<SidecarStage>(servers + more, reconcile_interval);
  stage->counts = counts;
  for (std::uint32_t i = 0; i < servers; ++i) stage->meet(task_name(i), task_place(i));
  while (!stage->asked.empty()) {
    const SidecarStage::Asked asked = stage->asked.front();
    stage->asked.pop_front();
    const auto task = static_cast<std::uint32_t>(std::stoul(asked.node.substr(4)));
    stage->hear_answer(asked.token, asked.node,
                       encoded_word(word_of(task, announce::decode_solicitation(asked.payload)->nonce)));
  }
  stage->run_until(stage->now + 2s);
  SHOAL_ASSERT(stage->serving() == servers);
  return stage;
}

/// Counts the sidecar's periodic check of HAProxy's whole server table, when nothing needs to be corrected.
int reconcile() {
  const std::unique_ptr<SidecarStage> stage = with_servers(kServers, 5s);
  const std::uint64_t before = stage->looks();
  stage->counts = true;
  stage->run_until(stage->now + 30s);
  const std::uint64_t looks = stage->looks() - before;
  SHOAL_ASSERT(looks >= 5 && stage->serving() == kServers);
  return static_cast<int>(looks);
}

/// Counts the work of adding a task to a sidecar that has many servers. This covers the task's announcement, the query
/// that asks the task to confirm it, the test connection, the commands to HAProxy, and the `accepted` response.
int announcement() {
  constexpr std::uint32_t kNew = 20;
  const std::unique_ptr<SidecarStage> stage = with_servers(kServers, 24h, kNew);
  LoneNode proxy({}, still());
  for (std::uint32_t task = kServers; task < kServers + kNew; ++task) {
    const std::string name = task_name(task);
    const Endpoint place = task_place(task);
    proxy.hear(proxy.secrets.packet(test::alive({1, name, place})));
    proxy.forget();
    // The sidecar asks every new member to announce itself. Drop that query, to measure a task that announces itself
    // without being asked.
    stage->meet(name, place);
    stage->asked.clear();
    stage->replies.clear();

    const Memory payload = encoded_word(word_of(task));
    const Memory asks = proxy.secrets.packet(test::user(test::query({.ltime = proxy.node.query_clock(),
                                                                     .id = task,
                                                                     .reply_to = place,
                                                                     .source = name,
                                                                     .flags = wire::kQueryFlagNoBroadcast,
                                                                     .name = "announce",
                                                                     .payload = std::string(as_text(payload))})));
    const auto node = [&](const auto& input) { proxy.command([&] { counted(input); }); };
    stage->counts = true;
    node([&] { proxy.node.on_packet(proxy.now, place, asks, proxy.out()); });
    SHOAL_ASSERT(proxy.queries.size() == 1);
    const LoneNode::Query heard = proxy.queries[0];
    stage->hear({task, heard.name, heard.source, heard.ref.reply_to, as_bytes(heard.payload)});
    const Instant end = stage->now + 3s;
    while (stage->replies.empty() && stage->now < end) {
      if (stage->asked.empty()) {
        stage->run_until(stage->now + 1ms);
        continue;
      }
      const SidecarStage::Asked asked = stage->asked.front();
      stage->asked.pop_front();
      const serf::QueryParams question{"solicit", asked.payload, 5s};
      node([&] { proxy.node.query_direct(proxy.now, place, serf::Route::kDatagram, question, proxy.out()); });
      const Memory query = test::from_hex(proxy.sent.back().parts.back().substr(5));
      wire::Query sent;
      SHOAL_ASSERT(wire::decode(Bytes(query).subspan(1), sent));
      const Memory confirms = encoded_word(word_of(task, announce::decode_solicitation(asked.payload)->nonce));
      const Memory answer =
          proxy.secrets.packet(test::user_of(wire::QueryResponse{sent.ltime, sent.id, name, 0, confirms}));
      node([&] { proxy.node.on_packet(proxy.now, place, answer, proxy.out()); });
      stage->hear_answer(asked.token, name, confirms);
    }
    SHOAL_ASSERT(stage->replies.size() == 1 && stage->replies[0].ref == task);
    SHOAL_ASSERT(announce::decode_announce_answer(stage->replies[0].payload)->accepted);
    node([&] { SHOAL_ASSERT(proxy.node.respond(proxy.now, heard.ref, stage->replies[0].payload, proxy.out())); });
    stage->counts = false;
  }
  SHOAL_ASSERT(stage->serving() == kServers + kNew);
  return kNew;
}

/// Counts the work when kTasks tasks join at once. The sidecar learns of each task by gossip, queries it and adds its
/// server. The cost per task should not grow with kTasks.
template <std::uint32_t kTasks>
int storm() {
  serf::NodeOptions options = still();
  options.swim.members_max = kTasks + 1;
  LoneNode proxy({}, options);
  for (std::uint32_t task = 0; task < kTasks; ++task) {
    const Memory alive = test::alive({1, task_name(task), task_place(task)});
    proxy.command([&] { counted([&] { proxy.node.on_packet(proxy.now, peer(2), alive, proxy.out()); }); });
  }
  static_cast<void>(with_servers(kTasks, 24h, 0, true));
  return kTasks;
}

struct Path {
  std::string_view name, is;
  int (*go)();
};
constexpr Path kPaths[] = {
    {"packet-in", "a datagram heard that tells news of three members", packet_in},
    {"packet-in-sealed", "the same, encrypted", sealed_packet_in},
    {"packet-out", "a datagram of gossip told", packet_out},
    {"packet-out-sealed", "the same, encrypted", sealed_packet_out},
    {"probe", "a probe: ping and ack, on both sides", probe},
    {"reconcile", "HAProxy's table of 1,000 servers read and compared", reconcile},
    {"announcement", "a task's announcement heard, done and answered, beside 1,000 servers", announcement},
    {"storm-500", "one of 500 tasks that come at once: known, asked and added", storm<500>},
    {"storm-5000", "the same among 5,000", storm<5000>},
};

int run(int count, char** words) {
  for (const Path& path : kPaths) {
    if (count < 2) std::printf("%s\t%s\n", path.name.data(), path.is.data());
    if (count < 2 || path.name != words[1]) continue;
    is_slower = count > 2 && std::string_view(words[2]) == "slower";
    return std::printf("%d\n", path.go()) > 0 ? 0 : 1;
  }
  return count < 2 ? 0 : 2;
}

}  // namespace
}  // namespace shoal::bench

int main(int count, char** words) { return shoal::bench::run(count, words); }
