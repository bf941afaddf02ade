#include "sidecar/sidecar.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "announce/codec.h"

namespace shoal::sidecar::sidecar_test {
namespace {

constexpr int kTasks = 600;  // This many tasks produce more events than fit into a single SidecarOutbox.

struct Asked {
  std::uint64_t token = 0;
  std::string node;
  std::uint64_t nonce = 0;
};

Options options() {
  Options out;
  out.sockets.push_back(FixedString<128>("/run/haproxy.sock"));
  out.registry.members_max = out.registry.tombstones_max = kTasks;
  return out;
}

/// Simulates a sidecar whose HAProxy never responds.
struct Alone {
  Instant now{};
  Sidecar sidecar{options(), {}, Rng(5), now};
  SidecarOutbox out{1, haproxy::SessionOptions{}, {}};
  std::deque<Asked> asked;
  // Counts, for each task, the log events that report the task as waiting for HAProxy.
  std::map<std::string, int> told;
  int warnings = 0;

  void drain() {
    for (const Event& event : out.haproxy.events) {
      warnings += event.kind == EventKind::kWronglyFailed ? 1 : 0;
      if (event.kind != EventKind::kTaskWaits) continue;
      CHECK(event.text.view().find("HAProxy is unreachable") == 0);
      ++told[std::string(event.node.view())];
    }
    for (const TaskEffect& effect : out.tasks.effects()) {
      const auto* solicit = std::get_if<Solicit>(&effect);
      if (solicit == nullptr) continue;
      asked.push_back(
          {solicit->token, std::string(solicit->node.view()), announce::decode_solicitation(solicit->payload)->nonce});
    }
    out.clear();
  }
  void answer(const Asked& asked_last) {
    announce::Announcement said;
    said.port = 8080;
    said.generation = {1'700'000'000'000, 1};
    said.worker = announce::WorkerKind::kChild;
    said.nonce = asked_last.nonce;
    std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
    sidecar.on_solicit_answer(now, asked_last.token, asked_last.node, announce::encode(said, memory), out);
    drain();
  }
  void run(Duration span) {
    const Instant end = now + span;
    while (sidecar.next_deadline() <= end) {
      now = std::max(now, sidecar.next_deadline());
      sidecar.on_deadline(now, out);
      drain();
    }
    now = end;
  }
};

}  // namespace

TEST_CASE("a rumoured leave takes effect only when a task that has not departed stops answering") {
  for (const bool is_hearsay : {true, false}) {
    Alone a;
    Member member{"web", {IpAddress::v4(10, 0, 0, 1), 7947}, MemberStatus::kAlive, true, true, {}, 0, is_hearsay};
    const auto tell = [&](MemberStatus status) {
      member.status = status;
      a.sidecar.on_member(a.now, member, a.out);
      a.drain();
    };
    const auto answer_for = [&](int rounds) {
      for (; rounds > 0; --rounds) {
        for (const Asked& asked : std::exchange(a.asked, {})) a.answer(asked);
        a.run(100ms);
      }
    };
    tell(MemberStatus::kAlive);
    answer_for(1);
    const TaskRecord& task = a.sidecar.core().registry()[a.sidecar.core().registry().find("web")];
    tell(MemberStatus::kLeaving);
    tell(MemberStatus::kLeft);
    answer_for(50);
    CHECK(task.is_present() == is_hearsay);
    a.run(3s);
    CHECK(task.membership.status() == MemberStatus::kLeft);
    CHECK(a.warnings == 0);
  }
}

TEST_CASE("a member that has taken a doubted task's name is not asked for a proof if it is no task") {
  for (const bool is_task : {true, false}) {
    Alone a;
    Member web{"web", {IpAddress::v4(10, 0, 0, 1), 7947}, MemberStatus::kAlive, true, true};
    Member api{"api", {IpAddress::v4(10, 0, 0, 1), 7948}, MemberStatus::kAlive, true, true};
    const auto tell = [&a](const Member& member) {
      a.sidecar.on_member(a.now, member, a.out);
      a.drain();
    };
    for (const Member& member : {web, api}) {
      tell(member);
      a.answer(a.asked.back());
      a.run(100ms);
    }
    // Both tasks have announced the same port. When the second one leaves, the first has to prove that it is alive.
    api.status = MemberStatus::kLeft;
    tell(api);
    REQUIRE(a.asked.back().node == "web");
    web.is_task = is_task;
    tell(web);
    a.run(10s);
    a.asked.clear();
    a.run(1min);
    CHECK(a.asked.empty() == !is_task);
  }
}

TEST_CASE("while HAProxy is away each task is said to wait for it, once, however many there are") {
  Alone a;
  for (int i = 0; i < kTasks; ++i) {
    const Endpoint gossip{
        IpAddress::v4(10, 0, static_cast<std::uint8_t>(i / 200), static_cast<std::uint8_t>(i % 200 + 1)), 7947};
    const std::string name = "t" + std::to_string(i);
    a.sidecar.on_member(a.now, {name, gossip, MemberStatus::kAlive, true, true}, a.out);
    a.drain();
  }
  while (!a.asked.empty()) {
    const Asked next = a.asked.front();
    a.asked.pop_front();
    a.answer(next);
  }
  a.run(100ms);
  CHECK(a.told.size() == kTasks);
  for (const auto& waits : a.told) {
    CAPTURE(waits.first);
    CHECK(waits.second == 1);
  }
}

TEST_CASE("a task that gossip calls failed is alive for as long as it answers") {
  for (const bool has_lifeline : {true, false}) {
    Alone a;
    const auto tell = [&a](MemberStatus status) {
      a.sidecar.on_member(a.now, {"t", {IpAddress::v4(10, 0, 0, 1), 7947}, status, true, true}, a.out);
      a.drain();
    };
    const auto answer_all = [&a] {
      for (; !a.asked.empty(); a.asked.pop_front()) a.answer(a.asked.front());
    };
    tell(MemberStatus::kAlive);
    answer_all();
    if (has_lifeline) a.sidecar.on_lifeline(a.now, 0, 1, a.out);
    a.drain();
    const TaskRecord& task = a.sidecar.core().registry()[0];
    CHECK(task.peer.worker == announce::WorkerKind::kChild);
    tell(MemberStatus::kFailed);
    CHECK(task.is_present() == has_lifeline);
    for (int i = 0; i < 100; ++i) {
      answer_all();
      a.run(300ms);
      CHECK(a.sidecar.core().registry().claim_of(task).is_serving());
    }
    CHECK(a.warnings == (has_lifeline ? 1 : 0));
    a.run(2s);
    CHECK(task.membership.has_failed());
  }
}

TEST_CASE("a member that the table has no room for is told to the log") {
  Alone a;
  for (int i = 0; i <= kTasks; ++i) {
    const std::string name = "t" + std::to_string(i);
    a.sidecar.on_member(a.now, {name, {IpAddress::v4(10, 0, 0, 1), 7947}, MemberStatus::kAlive, false, false}, a.out);
    const bool is_refused =
        a.out.haproxy.events.size() > 0 && a.out.haproxy.events.back().kind == EventKind::kMembersFull;
    CHECK(is_refused == (i == kTasks));
    a.out.clear();
  }
}

}  // namespace shoal::sidecar::sidecar_test
