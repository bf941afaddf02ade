// The two ends of the conversation about one task's server, in a storm: nothing is allocated once they are made.
#include <doctest/doctest.h>

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "announce/announcer.h"
#include "sidecar/gossip/queries.h"
#include "support/allocation_counter.h"

namespace shoal::announce::announce_allocation_test {
namespace {

constexpr std::size_t kTasks = 300;

/// A payload on its way, and for whom.
struct Sent {
  bool to_sidecar = false;
  bool is_solicit = false;
  std::size_t task = 0;
  std::uint64_t token = 0;
  FixedString<32> name;
  FixedBytes<kPayloadBytesMax> payload;
};

class Storm final : private sidecar::Standings {
 public:
  Storm() {
    for (std::size_t i = 0; i < kTasks; ++i) {
      Announcer::Options task;
      task.start_id = 1000 + i;
      task.sidecars_max = 4;
      announcers_.push_back(std::make_unique<Announcer>(task, Rng(100 + i), now_));
    }
  }
  std::uint64_t allocated = 0;

  void begin() {
    for (std::size_t i = 0; i < kTasks; ++i) {
      tell_sidecar([&] { queries_.on_member(now_, {name(i), place(i), MemberStatus::kAlive, true, true}, out_); });
      task(i, [&](Announcer& a) { a.on_sidecar(now_, "proxy", place(kTasks), MemberStatus::kAlive, true, task_out_); });
      Announcement what;
      what.port = 8080;
      task(i, [&](Announcer& a) { a.set_ready(now_, what, task_out_); });
    }
  }
  void depart() {
    for (std::size_t i = 0; i < kTasks; ++i) task(i, [&](Announcer& a) { a.depart(now_, 10s, task_out_); });
  }
  void run(Duration span) {
    for (const Instant end = now_ + span; now_ < end; now_ += 10ms) {
      while (!sent_.empty()) deliver();
      if (queries_.next_deadline() <= now_) tell_sidecar([&] { queries_.on_deadline(now_, out_); });
      if (solicits_.next_deadline() <= now_) tell_sidecar([&] { solicits_.on_deadline(now_, out_); });
      for (std::size_t i = 0; i < kTasks; ++i) {
        if (announcers_[i]->next_deadline() > now_) continue;
        task(i, [&](Announcer& a) { a.on_deadline(now_, task_out_); });
      }
    }
  }
  std::size_t accepted() const {
    std::size_t n = 0;
    for (const auto& announcer : announcers_) n += announcer->sidecars_accepted();
    return n;
  }
  std::size_t drained() const {
    std::size_t n = 0;
    for (const auto& announcer : announcers_) n += announcer->drain() == Announcer::Drain::kDone ? 1 : 0;
    return n;
  }

 private:
  static sidecar::RegistryOptions table() {
    sidecar::RegistryOptions out;
    out.members_max = kTasks;
    return out;
  }
  /// A HAProxy that does at once what is wanted of it.
  Standing standing(const sidecar::TaskRecord& fact) const override {
    Standing now_stands;
    now_stands.proxies_up = now_stands.proxies_total = 1;
    now_stands.in_rotation = fact.announcement.exists() && !fact.departs();
    now_stands.out = now_stands.drained = fact.departs();
    return now_stands;
  }
  static std::string name(std::size_t i) { return "t" + std::to_string(i); }
  static Endpoint place(std::size_t i) {
    return {IpAddress::v4(10, 0, static_cast<std::uint8_t>(i / 200), static_cast<std::uint8_t>(i % 200 + 1)), 7946};
  }
  template <typename F>
  void counted(F&& f) {
    const std::uint64_t before = test::allocations();
    {
      const test::Counting counting;
      f();
    }
    allocated += test::allocations() - before;
  }
  void send(Sent sent, Bytes payload) {
    REQUIRE(sent.payload.assign(payload));
    sent_.push_back(sent);
  }
  template <typename F>
  void task(std::size_t i, F&& f) {
    counted([&] { f(*announcers_[i]); });
    for (const AnnouncerEffect& effect : task_out_.effects()) {
      Sent sent{true, false, i, 0, {}, {}};
      if (const auto* query = std::get_if<SendQuery>(&effect)) {
        sent.token = query->token;
        REQUIRE(sent.name.assign(query->query));
        send(sent, query->payload);
      } else if (const auto* answer = std::get_if<AnswerSolicit>(&effect)) {
        sent.is_solicit = true;
        sent.token = answer->query_ref;
        send(sent, answer->payload);
      }
    }
    task_out_.clear();
  }
  void tell_sidecar(const std::function<void()>& f) {
    counted([&] {
      f();
      for (std::uint32_t i = 0; registry_.take_changed(i);) queries_.on_standing(i, standing(registry_[i]), out_);
    });
    for (const sidecar::TaskEffect& effect : out_.effects()) {
      if (const auto* answer = std::get_if<sidecar::Answer>(&effect)) {
        const auto& [i, token] = asked_[answer->query_ref - 1];
        send({false, false, i, token, {}, {}}, answer->payload);
      }
      if (const auto* solicit = std::get_if<sidecar::Solicit>(&effect)) {
        const auto i = static_cast<std::size_t>(std::stoul(std::string(solicit->node.view().substr(1))));
        send({false, true, i, solicit->token, {}, {}}, solicit->payload);
      }
    }
    out_.clear();
  }
  void deliver() {
    const Sent sent = sent_.front();
    sent_.pop_front();
    if (!sent.to_sidecar && sent.is_solicit) {
      return task(sent.task,
                  [&](Announcer& a) { a.on_solicit(now_, sent.token, "proxy", sent.payload.view(), task_out_); });
    }
    if (!sent.to_sidecar) {
      return task(sent.task,
                  [&](Announcer& a) { a.on_response(now_, sent.token, "proxy", sent.payload.view(), task_out_); });
    }
    const std::string from = name(sent.task);
    if (sent.is_solicit) {
      return tell_sidecar([&] { solicits_.on_answer(now_, sent.token, from, sent.payload.view(), out_); });
    }
    asked_.emplace_back(sent.task, sent.token);
    const sidecar::Query query{asked_.size(), sent.name.view(), from, place(sent.task), sent.payload.view()};
    tell_sidecar([&] { queries_.on_query(now_, query, out_); });
  }

  Instant now_ = Instant{} + 1s;
  sidecar::Registry registry_{table()};
  sidecar::Solicits solicits_{{}, registry_, Rng(3), now_};
  sidecar::Queries queries_{{}, registry_, solicits_, *this, now_};
  sidecar::TaskOutbox out_{sidecar::TalkOptions{}};
  AnnouncerOutbox task_out_{4};
  std::vector<std::unique_ptr<Announcer>> announcers_;
  std::deque<Sent> sent_;
  std::vector<std::pair<std::size_t, std::uint64_t>> asked_;  // By the query's reference: task and token.
};

TEST_CASE("sidecar and announcers allocate nothing through a storm of announcements and departures") {
  Storm storm;
  storm.begin();
  storm.run(20s);
  CHECK(storm.accepted() == kTasks);
  storm.depart();
  storm.run(20s);
  CHECK(storm.drained() == kTasks);
  CHECK(storm.allocated == 0);
}

}  // namespace
}  // namespace shoal::announce::announce_allocation_test
