#include "etcd/service_key.h"

#include "doctest/doctest.h"
#include "support/etcd_store.h"

namespace shoal::etcd::service_key_test {
namespace {

using Depart = ServiceKey::Depart;
constexpr bool kJson = true, kPlain = false;

IpAddress ip(std::string_view text) { return IpAddress::parse(text).value_or(IpAddress{}); }

/// Simulates a task whose service is ready and has its key in a fake etcd. pass() jumps straight from one deadline to
/// the next, so a test fails if ServiceKey forgets to report a deadline.
struct Task {
  explicit Task(bool is_json, std::string_view bound = "0.0.0.0")
      : key({"/web/a", 10s, is_json, FixedString<64>("web"), {ip(bound)}}, calls, Rng(1), now) {
    ready();
  }
  void ready() {
    key.set_ready(now, ip("10.1.0.5"), 9001, 50);
    pass(0s);
  }
  void pass(Duration time) {
    for (const Instant end = now + time;;) {
      calls.run(now);
      key.on_answers(now);
      const Instant next = earlier(key.next_deadline(), calls.next_deadline());
      if (next > end) return void(now = end);
      now = std::max(now, next);
      key.on_deadline(now);
    }
  }
  /// Completes the pending calls and returns the key's value in etcd, or an empty string if the key does not exist.
  std::string stored() {
    pass(0s);
    return store.below("/web/")["a"];
  }
  /// Returns the key's state in etcd as "ADDRESS ready", "ADDRESS draining" or "deleted".
  std::string state() {
    BackendValue value;
    if (!read_backend_value(stored(), value).empty()) return "deleted";
    return address_text(value) + (value.draining ? " draining" : " ready");
  }

  Instant now = Instant{} + 1h;
  test::EtcdStore store;
  test::EtcdCalls calls{store};
  ServiceKey key;
};

TEST_CASE("a ready service has a key, with backend and weight if it is JSON") {
  CHECK(Task(kPlain).stored() == "10.1.0.5:9001");
  Task t(kJson);
  BackendValue value;
  REQUIRE(read_backend_value(t.stored(), value).empty());
  CHECK(value.pool.view() == "web");
  CHECK(value.weight == 50);
  t.pass(1min);
  CHECK(t.key.value() == t.stored());
  CHECK(t.key.registration().is_there());
  CHECK(t.key.wants_requests());
  CHECK_FALSE(t.key.is_out_of_rotation(t.now));
  CHECK_FALSE(t.key.may_exit(t.now));
}

TEST_CASE("what each input makes of the key, in both formats") {
  const struct {
    const char* name;
    void (*input)(ServiceKey&, Instant);
    // `drains_first` and `drains_on` are true if a key in JSON format should be marked as draining, and false if it
    // should be deleted. `drains_first` is checked right after the input, and `drains_on` once kDrainingFor has passed.
    bool drains_first, drains_on;
  } rows[] = {
      {"unready", [](ServiceKey& k, Instant now) { k.set_unready(now); }, false, false},
      {"held out", [](ServiceKey& k, Instant now) { k.set_held_out(now, true); }, true, true},
      {"for a while", [](ServiceKey& k, Instant now) { k.depart(now, Depart::kForAWhile); }, true, true},
      {"for good", [](ServiceKey& k, Instant now) { k.depart(now, Depart::kForGood); }, true, false},
      {"at once", [](ServiceKey& k, Instant now) { k.depart(now, Depart::kAtOnce); }, false, false},
  };
  for (const auto& row : rows) {
    for (const bool is_json : {kPlain, kJson}) {
      INFO(std::string(row.name), " ", is_json);
      Task t(is_json);
      row.input(t.key, t.now);
      CHECK_FALSE(t.key.wants_requests());
      CHECK(t.state() == (is_json && row.drains_first ? "10.1.0.5:9001 draining" : "deleted"));
      t.pass(ServiceKey::kDrainingFor);
      CHECK(t.state() == (is_json && row.drains_on ? "10.1.0.5:9001 draining" : "deleted"));
      t.key.set_held_out(t.now, false);
      t.ready();
      CHECK(t.state() == "10.1.0.5:9001 ready");
    }
  }
}

TEST_CASE("a deleted key is not put again to say that it is draining") {
  Task t(kJson);
  t.key.set_unready(t.now);
  t.key.set_held_out(t.now, true);
  CHECK(t.state() == "deleted");
  t.key.depart(t.now, Depart::kForAWhile);
  CHECK(t.state() == "deleted");
}

TEST_CASE("an operator's hold outlasts a new worker") {
  Task t(kPlain);
  t.key.set_held_out(t.now, true);
  t.key.depart(t.now, Depart::kForAWhile);
  t.ready();
  CHECK(t.state() == "deleted");
}

TEST_CASE("an unready key is out of rotation a second after etcd confirms it, and wakes its owner until then") {
  Task t(kPlain);
  t.calls.freeze(true);
  t.key.set_unready(t.now);
  t.pass(2s);
  t.calls.freeze(false);
  t.pass(900ms);
  CHECK_FALSE(t.key.is_out_of_rotation(t.now));
  CHECK(t.key.next_deadline() <= t.now + 100ms);
  t.pass(100ms);
  CHECK(t.key.is_out_of_rotation(t.now));
  t.pass(11s);
  const std::size_t calls = t.calls.started(Method::kLeaseTimeToLive);
  t.pass(1min);
  // The LeaseTimeToLive calls become rare, but do not stop. The task signals "unready" to the sidecars by holding an
  // extra etcd lease, and it keeps checking that this lease exists.
  CHECK(t.calls.started(Method::kLeaseTimeToLive) - calls < 30);
}

TEST_CASE("a drain waits for the readers of etcd") {
  for (const bool is_json : {kPlain, kJson}) {
    Task t(is_json);
    t.key.depart(t.now, Depart::kForAWhile);
    t.pass(900ms);
    CHECK_FALSE(t.key.is_out_of_rotation(t.now));
    t.pass(100ms);
    CHECK(t.key.is_out_of_rotation(t.now));
    t.ready();
    t.key.depart(t.now, Depart::kForGood);
    CHECK_FALSE(t.key.is_out_of_rotation(t.now));
  }
}

TEST_CASE("an etcd that does not answer delays a drain and the exit for 5 s") {
  Task t(kPlain);
  t.calls.connect(false);
  t.key.depart(t.now, Depart::kForGood);
  t.pass(4900ms);
  CHECK_FALSE(t.key.is_out_of_rotation(t.now));
  CHECK_FALSE(t.key.may_exit(t.now));
  t.pass(100ms);
  CHECK(t.key.is_out_of_rotation(t.now));
  CHECK(t.key.may_exit(t.now));
}

TEST_CASE("a draining key is deleted before the program exits") {
  Task t(kJson);
  t.key.depart(t.now, Depart::kForAWhile);
  t.pass(2s);
  CHECK_FALSE(t.key.may_exit(t.now));
  for (int i = 0; i < 2; ++i) t.key.leave(t.now);
  CHECK(t.state() == "deleted");
  CHECK(t.key.may_exit(t.now));
}

TEST_CASE("a key follows the host's address, and a deleted one stays deleted") {
  Task t(kPlain);
  t.key.set_host(t.now, ip("10.1.0.6"));
  CHECK(t.state() == "10.1.0.6:9001 ready");
  t.key.set_unready(t.now);
  t.key.set_host(t.now, ip("10.1.0.7"));
  CHECK(t.state() == "deleted");
}

TEST_CASE("a service's address, for each kind of bind and access") {
  using Access = Binding::Access;
  const struct {
    const char *bound, *host, *direct, *unknown;
  } rows[] = {
      {"0.0.0.0", "10.1.0.5", "10.1.0.5", "10.1.0.5"},  {"0.0.0.0", "fd01::5", "", "fd01::5"},
      {"::", "10.1.0.5", "10.1.0.5", "10.1.0.5"},       {"::", "fd01::5", "fd01::5", "fd01::5"},
      {"10.2.0.5", "10.1.0.5", "10.2.0.5", "10.2.0.5"}, {"10.2.0.5", "fd01::5", "10.2.0.5", "10.2.0.5"},
      {"fd02::5", "10.1.0.5", "fd02::5", "fd02::5"},    {"127.0.0.1", "10.1.0.5", "127.0.0.1", "127.0.0.1"},
  };
  for (const auto& row : rows) {
    INFO(std::string(row.bound), " on ", std::string(row.host));
    const auto address = [&](Access access) { return Binding{ip(row.bound), access}.address(ip(row.host)); };
    CHECK(address(Access::kDirect) == ip(row.direct));
    CHECK(address(Access::kUnknown) == ip(row.unknown));
    CHECK(address(Access::kForwarded) == ip(row.host));
  }
}

TEST_CASE("a service that is bound to one address keeps it when the host's changes") {
  Task t(kPlain, "10.2.0.5");
  CHECK(t.state() == "10.2.0.5:9001 ready");
  t.key.set_host(t.now, ip("10.1.0.6"));
  CHECK(t.state() == "10.2.0.5:9001 ready");
  CHECK(t.calls.started(Method::kPut) == 1);
}

TEST_CASE("a draining key does not keep an address that the host has lost") {
  Task t(kJson);
  t.key.depart(t.now, Depart::kForAWhile);
  t.key.set_host(t.now, ip("10.1.0.6"));
  CHECK(t.state() == "10.1.0.6:9001 draining");
}

TEST_CASE("an IPv4 service has no key while the host advertises IPv6, and says why") {
  Task t(kPlain);
  t.key.set_host(t.now, ip("fd01::5"));
  CHECK(t.stored().empty());
  CHECK(t.key.trouble().find("[::]") != std::string_view::npos);
  t.key.set_host(t.now, ip("10.1.0.6"));
  CHECK(t.state() == "10.1.0.6:9001 ready");
  CHECK(t.key.trouble().empty());
}

}  // namespace
}  // namespace shoal::etcd::service_key_test
