#include "etcd/lease_probe.h"

#include <map>
#include <string>

#include "doctest/doctest.h"
#include "etcd/fields.h"

namespace shoal::etcd::lease_probe_test {
namespace {

using namespace std::string_view_literals;
using Finding = LeaseProbe::Finding;

/// Leases is a fake etcd with a single lease, whose ID is 7. It computes the lease's remaining TTL at a random moment
/// between each request and its response.
struct Leases final : Calls {
  struct Call {
    CallHandler* handler = nullptr;
    Instant read_at, answer_at;
    std::string answer;
  };

  explicit Leases(std::uint64_t seed = 1) : rng(seed), probe(*this, rng.fork()) {}
  CallId start(Instant at, Method method, Bytes request, CallHandler& handler) override {
    CHECK((method == Method::kLeaseTimeToLive && request.size() == 2));
    if (is_full) return 0;
    const Instant read_at = at + rng.below(delay);
    open[++started] = {&handler, read_at, read_at + rng.below(delay), {}};
    CHECK(open.size() <= LeaseProbe::kCallsMax);
    return started;
  }
  void cancel(CallId call) override { open.erase(call); }
  void leave_endpoint(Instant, std::string_view) override {}

  [[nodiscard]] std::string answer() const {
    std::string header;
    FieldWriter(header).unsigned_number(4, term);
    std::string out;
    FieldWriter writer(out);
    writer.message(1, header);
    writer.number(2, 7);
    writer.number(3, (expires_at - now) / 1s);
    writer.number(4, granted / 1s);
    return out;
  }
  void add(std::uint32_t id = 0) { probe.add(now, {id, 7, now}); }
  void renew() { expires_at = now + granted - 1us; }
  /// Advances the clock by `time`, and returns how often the probe reported `finding` meanwhile.
  int pass(Duration time, Finding finding = Finding::kRenewed) {
    int found = 0;
    for (const Instant end = now + time; now < end; now += 10ms) {
      probe.on_deadline(now);
      for (auto& [id, call] : open) {
        if (now >= call.read_at && call.answer.empty()) call.answer = answer();
        if (now < call.answer_at) continue;
        if (!refuses) call.handler->on_message(now, id, as_bytes(call.answer));
        call.handler->on_end(now, id, {refuses ? Code::kPermissionDenied : Code::kOk, {}});
      }
      std::erase_if(open, [this](const auto& entry) { return now >= entry.second.answer_at; });
      for (LeaseProbe::Result result; probe.take_result(result);) found += result.finding == finding ? 1 : 0;
    }
    return found;
  }
  /// Advances the clock until the probe's next request has been answered, and checks that no renewal is reported.
  void await_answer() {
    for (const CallId last = started; started == last || !open.empty();) CHECK(pass(10ms) == 0);
  }

  Rng rng;
  Instant now = Instant{} + 1h;
  Duration granted = 10s;
  Instant expires_at = now + granted;
  std::uint64_t term = 2;
  Duration delay = 10ms;
  bool refuses = false;
  bool is_full = false;
  std::map<CallId, Call> open;
  CallId started = 0;
  LeaseProbe probe;
};

}  // namespace

TEST_CASE("LeaseTimeToLive is written and read as etcd 3.4.23 does it") {
  CHECK(encode(LeaseTimeToLiveRequest{.id = 7}) == "\x08\x07"sv);
  const auto recorded = [](std::string_view rest) {
    const std::string message =
        "\x0a\x1a\x08\xb2\x98\xea\xf1\x94\x83\x86\xfc\xcd\x01\x10\xcd\xd2\x91\x8b\xd2\xb8\x81\xcf\x8e\x01\x18\x01\x20" +
        std::string(rest);
    LeaseTimeToLiveResponse answer;
    CHECK(decode(as_bytes(message), answer));
    return answer;
  };
  const auto granted = recorded("\x02\x10\x07\x18\x09\x20\x0a");
  CHECK((granted.header.raft_term == 2 && granted.id == 7 && granted.ttl == 9 && granted.granted_ttl == 10));
  const auto restarted = recorded("\x03\x10\x07\x18\x0a\x20\x0a");
  CHECK((restarted.header.raft_term == 3 && restarted.ttl == 10));
  CHECK(recorded("\x02\x10\x08\x18\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01").ttl == -1);
}

TEST_CASE("a renewal before the doubt never counts, whatever the phase and the round trip") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Leases etcd(seed);
    etcd.delay = 1ms + etcd.rng.below(Duration(1400ms));
    etcd.now += etcd.rng.below(Duration(3s));
    etcd.add();
    CHECK(etcd.pass(12s) == 0);
  }
}

TEST_CASE("the next renewal is seen within half a second") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Leases etcd(seed);
    const Duration before = etcd.rng.below(Duration(3s));
    etcd.now += before;
    etcd.add();
    CHECK(etcd.pass(3300ms - before) == 0);
    etcd.renew();
    CHECK(etcd.pass(500ms) > 0);
  }
}

TEST_CASE("a new leader's extension is no renewal, and a renewal under it is one") {
  Leases etcd;
  etcd.add();
  etcd.pass(5s);
  SUBCASE("the answer has the new term") {
    etcd.expires_at = etcd.now + 8s;
    ++etcd.term;
  }
  SUBCASE("the follower's term lags") { etcd.expires_at = etcd.now + 11s; }
  SUBCASE("a follower gives the thawed leader's TTL under the new term") {
    ++etcd.term;
    etcd.await_answer();
    etcd.expires_at = etcd.now + 8s;
  }
  SUBCASE("the thawed leader gives its successor's TTL under the old term") {
    etcd.now += 3s;
    etcd.expires_at = etcd.now + 8s;
    etcd.await_answer();
    ++etcd.term;
  }
  SUBCASE("the old leader has stepped down") {
    etcd.expires_at = etcd.now + 24h * 365 * 200;
    CHECK(etcd.pass(1s) == 0);
    etcd.expires_at = etcd.now + 9s;
  }
  CHECK(etcd.pass(4s) == 0);
  etcd.renew();
  CHECK(etcd.pass(2s) > 0);
}

TEST_CASE("the first answer may have the thawed leader's TTL under the new term") {
  Leases etcd;
  SUBCASE("no lease was polled before") {}
  SUBCASE("one was, in the old term") {
    etcd.add(1);
    etcd.pass(1s);
    etcd.probe.remove(1);
  }
  // Imitate an etcd 3.4.23 follower after a leader change. It reports the old leader's TTL of 3 s and then the new
  // leader's TTL of 8 s, both in the new Raft term. A TTL that rises within one term looks like a renewal, but nobody
  // has renewed the lease.
  ++etcd.term;
  etcd.expires_at = etcd.now + 3500ms;
  etcd.add();
  etcd.await_answer();
  etcd.expires_at = etcd.now + 8500ms;
  CHECK(etcd.pass(4s) == 0);
  etcd.renew();
  CHECK(etcd.pass(2s) > 0);
}

TEST_CASE("only a lease of more than 30 s makes a long wait") {
  for (const Duration granted : {30s, 31s}) {
    Leases etcd;
    etcd.granted = granted;
    etcd.renew();
    etcd.add();
    CHECK(etcd.pass(10s, Finding::kLongWait) == 0);
    CHECK((etcd.pass(2s, Finding::kLongWait) > 0) == (granted > 30s));
  }
}

TEST_CASE("after a refusal the probe pauses, longer each time") {
  Leases etcd;
  etcd.refuses = true;
  etcd.add();
  etcd.pass(100ms);
  CHECK(!etcd.probe.is_available());
  etcd.pass(1min);
  CHECK(etcd.started <= 7);
  etcd.refuses = false;
  etcd.pass(40s);
  CHECK(etcd.probe.is_available());
}

TEST_CASE("many leases are polled at a bounded rate, and none once they are removed") {
  Leases etcd;
  etcd.is_full = true;
  for (std::uint32_t id = 0; id < 300; ++id) etcd.add(id);
  etcd.add(0);
  etcd.pass(1s);
  CHECK(etcd.probe.is_available());
  etcd.is_full = false;
  etcd.delay = 1ms;
  CHECK(etcd.pass(5s, Finding::kNotRenewed) >= 300);
  CHECK(etcd.started <= 300 + 5 * 200);
  etcd.delay = 1min;
  etcd.pass(1s);
  etcd.probe.clear();
  CHECK(etcd.open.empty());
  CHECK(etcd.probe.next_deadline() == kNever);
}

}  // namespace shoal::etcd::lease_probe_test
