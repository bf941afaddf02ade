// Tests a Registration under a random sequence of etcd faults, which the code calls "weather". Once the faults stop,
// etcd must reflect the last put() or remove(), with no leftover keys or leases. A failure prints its random seed.

#include "doctest/doctest.h"
#include "etcd/registration.h"
#include "support/etcd_store.h"

namespace shoal::etcd::registration_weather_test {
namespace {

constexpr int kSeeds = 300;
constexpr int kSteps = 50;
constexpr std::string_view kKey = "/web/a";

class Weather {
 public:
  explicit Weather(std::uint64_t seed)
      : rng_(seed), registration_({.key = std::string(kKey), .ttl = 6s}, calls_, Rng(seed), now_) {}

  void run() {
    snapshot_ = store_;
    for (int i = 0; i < kSteps; ++i) {
      step();
      settle();
      if (registration_.is_gone() && now_ > restored_at_ + 6s) CHECK(store_.lease_of(kKey) == 0);
    }
    calls_.freeze(false);
    calls_.lose_quorum(false);
    calls_.connect(true);
    pass(60s);
    if (wanted_.empty()) {
      CHECK(registration_.is_gone());
      CHECK(store_.lease_of(kKey) == 0);
      CHECK(store_.leases() == 0);
      CHECK(calls_.open() == 0);
    } else {
      CHECK(registration_.is_there());
      CHECK(store_.below(kKey) == std::map<std::string, std::string>{{"", wanted_}});
      CHECK(store_.lease_of(kKey) != 0);
      CHECK(store_.leases() == 1);
    }
  }

 private:
  void settle() {
    for (int i = 0; i < 1000; ++i) {
      store_.pass(now_);
      calls_.run(now_);
      if (registration_.next_deadline() > now_) return;
      registration_.on_deadline(now_);
    }
    FAIL("it never rests");
  }
  void pass(Duration time) {
    constexpr Duration kStep = 100ms;
    for (const Instant end = now_ + time; now_ < end;) {
      now_ = std::min(end, now_ + kStep);
      settle();
    }
  }
  void want(const std::string& value) {
    wanted_ = value;
    value.empty() ? registration_.remove(now_) : registration_.put(now_, value);
  }
  void restore() {
    calls_.connect(false);
    store_ = snapshot_;
    store_.renew(now_);
    restored_at_ = now_;
    calls_.connect(true);
  }
  void refuse() {
    constexpr Method kMethods[] = {Method::kRange, Method::kPut, Method::kLeaseGrant, Method::kLeaseRevoke,
                                   Method::kLeaseKeepAlive};
    constexpr Code kCodes[] = {Code::kUnknown, Code::kUnavailable, Code::kNotFound, Code::kInternal};
    const Method method = kMethods[rng_.below(std::size(kMethods))];
    // Put and LeaseRevoke get only the first two codes, so that they never get a false kNotFound. For these methods
    // that code means that the lease is gone, and a real etcd never returns it for a live lease.
    const std::size_t codes = method == Method::kPut || method == Method::kLeaseRevoke ? 2 : std::size(kCodes);
    calls_.refuse(method, kCodes[rng_.below(codes)], "no");
  }
  void step() {
    switch (rng_.below(std::uint64_t{18})) {
      case 0: return calls_.connect(false);
      case 1:
      case 2: return calls_.connect(true);
      case 3: return calls_.freeze(rng_.one_in(2));
      case 4: return calls_.cut_after(rng_.below(std::uint64_t{3}));
      case 5: return calls_.damage_next();
      case 6:
      case 7: return refuse();
      case 8: return calls_.lose_quorum(rng_.one_in(2));
      case 9: return restore();
      case 10: return void(snapshot_ = store_);
      case 11: return void(store_.remove(kKey));
      case 12: return want("");
      case 13:
      case 14: return pass(rng_.below(10s));
      case 15: return pass(rng_.below(500ms));
      default: return want(std::to_string(rng_.below(std::uint64_t{4})));
    }
  }

  Rng rng_;
  Instant now_{};
  Instant restored_at_{};
  test::EtcdStore store_;
  test::EtcdStore snapshot_;
  test::EtcdCalls calls_{store_};
  Registration registration_;
  std::string wanted_;  // This is the last value that was put, or empty if the key should not exist.
};

}  // namespace

TEST_CASE("in any weather the store ends with what was wanted last") {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    CAPTURE(seed);
    Weather(seed).run();
  }
}

}  // namespace shoal::etcd::registration_weather_test
