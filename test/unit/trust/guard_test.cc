#include "trust/guard.h"

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "announce/codec.h"
#include "base/rng.h"
#include "support/texts.h"
#include "unit/trust/fixtures.h"

namespace shoal::trust::guard_test {
namespace {

using namespace fixtures;
using test::contains;

serf::QueryEvent query_from(std::string_view source, const Endpoint& address, std::string_view name, Bytes payload) {
  serf::QueryEvent query;
  query.ref.reply_to = address;
  SHOAL_ASSERT(query.source.assign(source) && query.name.assign(name) && query.payload.assign(payload));
  return query;
}

/// A Proxy is a Guard that has just started.
struct Proxy {
  Proxy(std::uint8_t number, bool reports_only)
      : name("proxy-" + std::to_string(number)),
        address(place(number)),
        guard(options_of(number, reports_only), host, ledger) {
    guard.set_self({}, name, address);
  }
  static Options options_of(std::uint8_t number, bool reports_only) {
    Options options = proxy_options();
    options.reports_only = reports_only;
    options.entropy[0] = number;
    return options;
  }

  void hear_of(Instant now, std::string_view member, const Endpoint& at, serf::Status status = serf::Status::kAlive) {
    host.rumours.put(now, member, {at, {}, status}, {});
    for (const serf::MemberEvent& event : host.rumours.take_events()) guard.on_gossip(now, event);
  }

  const std::string name;
  const Endpoint address;
  RecordingHost host;
  Ledger ledger;
  Guard guard;
};

/// A Pair is two proxies on a network that loses nothing, but delivers their messages in a random order.
class Pair {
 public:
  explicit Pair(std::uint64_t seed) : rng_(seed) {}

  void dial_each_other() {
    for (std::size_t side = 0; side < 2; ++side) {
      const Proxy& other = proxies_[1 - side];
      proxies_[side].hear_of(now_, other.name, other.address);
      proxies_[side].guard.on_seed(now_, other.address);
    }
    settle();
  }

  /// Returns true if the proxy's query reaches the other proxy, and the response comes back.
  bool can_ask(std::size_t side) {
    const Proxy& other = proxies_[1 - side];
    is_answered_ = false;
    CHECK(proxies_[side].guard.ask(now_, {1, other.name, other.address, announce::kServersQuery}));
    settle();
    return is_answered_;
  }

 private:
  /// Runs until no message is on its way. No time passes, so no query is repeated.
  void settle() {
    for (send_what_is_due(); !in_flight_.empty(); send_what_is_due()) {
      std::swap(in_flight_[rng_.below(std::uint64_t{in_flight_.size()})], in_flight_.back());
      const std::function<void()> deliver = std::move(in_flight_.back());
      in_flight_.pop_back();
      deliver();
    }
  }

  void send_what_is_due() {
    for (std::size_t side = 0; side < 2; ++side) {
      proxies_[side].guard.on_deadline(now_);
      while (sent_[side] < proxies_[side].host.queries.size()) {
        in_flight_.emplace_back([this, side, token = ++sent_[side]] { deliver_query(side, token); });
      }
    }
  }

  void deliver_query(std::size_t from, serf::QueryToken token) {
    const Proxy& sender = proxies_[from];
    Proxy& receiver = proxies_[1 - from];
    const auto& [name, payload] = sender.host.queries[token - 1];
    serf::QueryEvent query = query_from(sender.name, sender.address, name, as_bytes(payload));
    if (receiver.guard.on_query(now_, query)) receiver.guard.answer(query.ref, {});
    for (const std::string& response : std::exchange(receiver.host.responses, {})) {
      in_flight_.emplace_back([this, from, token, response] { deliver_response(from, token, as_bytes(response)); });
    }
  }

  void deliver_response(std::size_t to, serf::QueryToken token, Bytes payload) {
    Guard& guard = proxies_[to].guard;
    serf::ResponseEvent response{token};
    SHOAL_ASSERT(response.payload.assign(payload));
    if (guard.awaits(token) && guard.on_response(now_, response)) is_answered_ = true;
  }

  Rng rng_;
  const Instant now_ = Instant{} + 1s;
  std::array<Proxy, 2> proxies_{Proxy(1, false), Proxy(2, false)};
  std::array<serf::QueryToken, 2> sent_{};
  std::vector<std::function<void()>> in_flight_;
  bool is_answered_ = false;
};

/// A Task is a Guard that has just joined through the proxy, with a token and a backend of its own.
struct Task {
  Task(std::uint8_t number, Instant now, const Endpoint& seed)
      : name("task-" + std::to_string(number)), guard(options_of(number, name), host, ledger) {
    guard.set_self(now, name, address);
    guard.on_seed(now, seed);
  }
  static Options options_of(std::uint8_t number, const std::string& backend) {
    Options options{.role = Options::Role::kTask,
                    .credential = credential_of(expiring(task_grant(number, "", backend), kToday + 90 * kDay))};
    options.entropy[1] = number;
    return options;
  }

  const std::string name;
  const Endpoint address = place(7);
  RecordingHost host;
  Ledger ledger;
  Guard guard;
};

/// In this fixture, the proxy has admitted `holder`, and `newcomer` then states the same gossip address.
struct ContestedAddress {
  ContestedAddress() { run_for(1s, holder, holder); }

  /// Delivers the queries of `caller` to the proxy, and the proxy's queries to `occupant`. All responses arrive.
  void run_for(Duration duration, Task& caller, Task& occupant) {
    for (const Instant end = now + duration; now < end; now += 10ms) {
      deliver(caller, proxy);
      deliver(proxy, occupant);
    }
  }
  template <typename Sender, typename Receiver>
  void deliver(Sender& sender, Receiver& receiver) {
    sender.guard.on_deadline(now);
    for (serf::QueryToken& token = sent[sender.name]; token < sender.host.queries.size();) {
      const auto& [name, payload] = sender.host.queries[token++];
      serf::QueryEvent query = query_from(sender.name, sender.address, name, as_bytes(payload));
      static_cast<void>(receiver.guard.on_query(now, query));
      for (const std::string& text : std::exchange(receiver.host.responses, {})) {
        serf::ResponseEvent response{token};
        SHOAL_ASSERT(response.payload.assign(as_bytes(text)));
        if (sender.guard.awaits(token)) static_cast<void>(sender.guard.on_response(now, response));
      }
    }
  }
  [[nodiscard]] bool is_admitted(const Task& task) const {
    const Peer* const peer = proxy.guard.roster().named(task.name);
    return peer != nullptr && peer->is_alive();
  }

  Instant now = Instant{} + 10s;
  std::map<std::string, serf::QueryToken> sent;
  Proxy proxy{1, false};
  Task holder{1, now, proxy.address};
  Task newcomer{2, now + 1s, proxy.address};
};

struct Reporting : Proxy {
  Reporting() : Proxy(1, true) {}

  void announce_without_token(std::string_view member) {
    std::array<std::uint8_t, announce::kPayloadBytesMax> memory{};
    const Bytes payload = announce::encode(announce::Announcement{80, std::string_view("web")}, memory);
    serf::QueryEvent query = query_from(member, place(7), announce::kAnnounceQuery, payload);
    CHECK(guard.on_query(now, query));
  }
  void run_for(Duration duration) {
    const Instant end = now + duration;
    for (; now < end; now += 100ms) guard.on_deadline(now);
  }

  Instant now{};
};

}  // namespace

TEST_CASE("two proxies that dial each other at once can ask each other, in whatever order their messages arrive") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Pair pair(seed);
    pair.dial_each_other();
    CHECK(pair.can_ask(0));
    CHECK(pair.can_ask(1));
  }
}

TEST_CASE_FIXTURE(ContestedAddress,
                  "a task that a clock in the future has refused is admitted once that is corrected") {
  proxy.host.today = kToday + 100 * kDay;
  proxy.hear_of(now, newcomer.name, newcomer.address);
  run_for(5s, newcomer, newcomer);
  CHECK(contains(newcomer.guard.own_refusal(), "has expired"));
  CHECK(proxy.guard.members().get(newcomer.name) == nullptr);
  proxy.host.today = kToday;
  run_for(20s, newcomer, newcomer);
  CHECK(newcomer.guard.own_refusal().empty());
  CHECK(proxy.guard.members().get(newcomer.name) != nullptr);
}

TEST_CASE_FIXTURE(ContestedAddress, "a task at a dead task's address need not wait until that task counts as silent") {
  CHECK(is_admitted(holder));
  run_for(500ms, newcomer, newcomer);
  CHECK(is_admitted(newcomer));
  CHECK_FALSE(is_admitted(holder));
}

TEST_CASE_FIXTURE(ContestedAddress, "a task keeps its address against a caller that only states it") {
  run_for(10s, newcomer, holder);
  CHECK(is_admitted(holder));
  CHECK_FALSE(is_admitted(newcomer));
}

TEST_CASE_FIXTURE(Reporting, "a task without a token is reported even if it announces itself before gossip knows it") {
  announce_without_token("old-1");
  run_for(1s);
  hear_of(now, "old-1", place(7));
  run_for(1min);
  const std::vector<Refusal> refusals = guard.refusals();
  CHECK(refusals.size() == 1);
  for (const Refusal& refusal : refusals) {
    CHECK(refusal.node == "old-1");
    CHECK(contains(refusal.reason, "shoal token --backend web"));
  }
  hear_of(now, "old-1", place(7), serf::Status::kLeft);
  CHECK(guard.refusals().empty());
}

TEST_CASE_FIXTURE(Reporting, "the refusal of a sender that never joins is not listed, and is forgotten") {
  announce_without_token("old-1");
  CHECK(guard.refusals().empty());
  run_for(1min);
  CHECK(guard.filter().refusals().empty());
}

TEST_CASE_FIXTURE(Reporting, "a member that has a server but no token is reported once, announced or not") {
  hear_of(now, "old-1", place(7));
  CHECK(guard.refusals().empty());
  host.servers["old-1"] = 0;
  CHECK(guard.refusals().size() == 1);
  announce_without_token("old-1");
  CHECK(guard.refusals().size() == 1);
}

}  // namespace shoal::trust::guard_test
