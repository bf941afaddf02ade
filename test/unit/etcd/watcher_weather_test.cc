// Tests a Watcher under a random sequence of etcd faults, which the code calls "weather". Once the faults stop, the
// watcher's keys must match etcd's, up to the limit `keys_max`. The watcher must never report the removal of a key that
// existed throughout. A failure prints its random seed.

#include "unit/etcd/watcher_world.h"

namespace shoal::etcd::watcher_weather_test {
namespace {

constexpr int kSeeds = 400;
constexpr int kSteps = 60;
constexpr std::uint64_t kAlwaysThere = 3;  // This is the number of keys that are never deleted.

class Weather {
 public:
  explicit Weather(std::uint64_t seed) : rng_(seed), world_(options(rng_), seed) {
    world_.store.fragment_bytes = 40 + rng_.below(std::uint64_t{400});
    world_.store.revisions_at_once = 1 + static_cast<std::int64_t>(rng_.below(std::uint64_t{5}));
    for (std::uint64_t i = 0; i < kAlwaysThere; ++i) world_.put(name(i), "0");
    snapshot_ = world_.store;
  }

  void run() {
    world_.start();
    for (int i = 0; i < kSteps; ++i) {
      step();
      check();
    }
    world_.takes = true;
    world_.calls.freeze(false);
    world_.calls.lose_quorum(false);
    world_.calls.connect(true);
    world_.pass(400s);  // Wait for the watcher's periodic re-read of all keys, because etcd may have lost watch events.
    check();
    const auto there = world_.store.below(kPrefix);
    const std::size_t room = std::min(there.size(), most_);
    CHECK(world_.watcher.is_current());
    CHECK(world_.watcher.trouble().empty());
    CHECK(world_.watcher.keys() == room);
    CHECK(world_.watcher.left_out() == there.size() - room);
    CHECK(world_.view.size() == room);
    for (const auto& [key, value] : world_.view) CHECK((there.contains(key) && there.at(key) == value));
  }

 private:
  Watcher::Options options(Rng& rng) {
    Watcher::Options out = watcher_options();
    out.page_keys = 1 + static_cast<std::uint32_t>(rng.below(std::uint64_t{6}));
    if (rng.one_in(3)) out.keys_max = 5;
    most_ = out.keys_max;
    return out;
  }
  static std::string name(std::uint64_t i) { return std::string(1, static_cast<char>('a' + i)); }
  std::string any_name() { return name(rng_.below(std::uint64_t{12})); }
  std::string mortal_name() { return name(kAlwaysThere + rng_.below(12 - kAlwaysThere)); }
  std::string any_value() { return std::to_string(rng_.below(std::uint64_t{4})); }

  void step() {
    switch (rng_.below(std::uint64_t{24})) {
      case 0: return world_.calls.connect(false);
      case 1:
      case 2: return world_.calls.connect(true);
      case 3: return world_.calls.freeze(rng_.one_in(2));
      case 4: return world_.calls.cut_after(rng_.below(std::uint64_t{4}));
      case 5: return world_.calls.damage_next();
      case 6: return world_.calls.cancel_next_watch("etcdserver: mvcc: any reason");
      case 7: return refuse();
      case 8:
        return world_.store.compact(world_.store.revision() - static_cast<std::int64_t>(rng_.below(std::uint64_t{4})));
      case 9: return restore();
      case 10: return void(snapshot_ = world_.store);
      case 11: return world_.store.put_unheard(std::string(kPrefix) + any_name(), any_value());
      case 12: return world_.calls.send_progress();
      case 13: return expire();
      case 14: return void(world_.takes = rng_.one_in(2));
      case 15: return world_.calls.lose_quorum(rng_.one_in(2));
      case 16: return world_.pass(rng_.below(20s));
      case 17:
      case 18: return world_.pass(rng_.below(500ms));
      case 19:
      case 20: return world_.remove(mortal_name());
      default: return world_.put(any_name(), any_value());
    }
  }
  void refuse() {
    constexpr Code kCodes[] = {Code::kUnknown,  Code::kUnavailable,       Code::kOutOfRange,
                               Code::kInternal, Code::kResourceExhausted, Code::kPermissionDenied};
    world_.calls.refuse(rng_.one_in(2) ? Method::kRange : Method::kWatch, kCodes[rng_.below(std::size(kCodes))], "no");
  }
  /// Restores etcd from the last snapshot, possibly with a new cluster ID. A restore restarts etcd, so the connection
  /// drops.
  void restore() {
    world_.calls.connect(false);
    const std::uint64_t cluster = world_.store.cluster_id + rng_.below(std::uint64_t{2});
    world_.store = snapshot_;
    world_.store.cluster_id = cluster;
    world_.calls.connect(true);
  }
  /// Lets a lease expire, which deletes several keys in one revision.
  void expire() {
    std::vector<std::string> names(4);
    for (std::string& one : names) one = mortal_name();
    world_.store.put_and_expire(kPrefix, names);
  }
  void check() {
    CHECK(world_.watcher.keys() <= most_);
    for (const std::string& news : std::exchange(world_.told, {})) {
      CHECK_FALSE((news[0] == '-' && news.substr(1) < name(kAlwaysThere)));
    }
  }

  Rng rng_;
  std::size_t most_ = 0;
  WatcherWorld world_;
  test::EtcdStore snapshot_;
};

}  // namespace

TEST_CASE("in any weather the watcher ends with what the store has") {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    CAPTURE(seed);
    Weather(seed).run();
  }
}

}  // namespace shoal::etcd::watcher_weather_test
