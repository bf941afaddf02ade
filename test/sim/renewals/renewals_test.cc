#include <doctest/doctest.h>

#include <array>
#include <string>

#include "route/route.h"
#include "sim/renewals/world.h"
#include "support/seed_range.h"

namespace shoal::test::renewals {
namespace {

constexpr Duration kDay = 24h;

/// A Year alternates between calm and one kind of trouble. Each trouble may last as long as a certificate can survive.
class Year {
 public:
  Year(std::uint64_t seed, Plant plant) : world_(seed, plant) {
    constexpr std::array kLifetimes = {90 * kDay, 64 * kDay, 45 * kDay, Duration(160h)};
    world_.authority.life = kLifetimes.at(rng_.below(kLifetimes.size()));
    world_.can_ask = !rng_.one_in(4);
    world_.kills_ppm = is_short() ? 2'000 : 20'000;
    for (std::uint64_t hosts = 1 + rng_.below(std::uint64_t{seed % 10 == 0 ? 30U : 4U}); hosts > 0; --hosts) add_host();
    if (rng_.one_in(2)) world_.holdings.wanted.insert({"*.w.example.com", "a.w.example.com", "b.w.example.com"});
  }

  /// Returns the first fault, or an empty string.
  std::string run() {
    const std::int64_t end_ms = world_.now_ms + to_ms(365 * kDay);
    world_.authority.is_down = rng_.one_in(3);
    pass(rng_.below(kDay));
    while (world_.now_ms < end_ms && world_.fault.empty()) {
      world_.authority.is_down = false;
      world_.run_for(3h);
      check_that_all_are_served();
      pass(7 * kDay + rng_.below(10 * kDay));
      make_trouble();
    }
    // Each certificate is used for at least 45% of its life, apart from those that a trouble has cost.
    const auto timely = static_cast<std::uint64_t>(2 + 390 * kDay / (world_.authority.life * 45 / 100));
    const std::uint64_t most = (timely + losses_) * world_.holdings.wanted.size();
    world_.check(world_.authority.certificates <= most, "too many certificates were ordered");
    return world_.fault;
  }

 private:
  [[nodiscard]] bool is_short() const { return world_.authority.life < 10 * kDay; }
  void add_host() {
    world_.holdings.wanted.insert("h" + std::to_string(world_.holdings.wanted.size()) + ".example.com");
  }

  /// Lets the time pass, with a few bursts of restarts or of SIGHUP.
  void pass(Duration time) {
    for (int part = 0; part < 3; ++part) {
      world_.run_for(time / 3);
      const bool restarts = rng_.one_in(2);
      for (std::uint64_t count = rng_.below(std::uint64_t{10}); count > 0; --count) {
        restarts ? world_.restart_a_proxy() : world_.hang_up_a_proxy();
        world_.run_for(rng_.below(Duration(1min)));
      }
    }
  }

  void make_trouble() {
    const Duration longest = world_.authority.life / 5;
    switch (rng_.below(std::uint64_t{6})) {
      case 0: return break_validation(rng_.below(longest));
      case 1: return revoke_all();
      case 2:
        ++losses_;
        world_.holdings.stored.erase(world_.any_name());
        if (rng_.one_in(2)) world_.book = {};
        return add_host();
      default:
        world_.authority.is_down = true;
        if (rng_.one_in(4)) add_host();
        return pass(rng_.below(longest));
    }
  }

  void break_validation(Duration time) {
    world_.authority.unreachable_names = {world_.any_name()};
    if (rng_.one_in(2))
      world_.authority.unreachable_names.insert(world_.holdings.wanted.begin(), world_.holdings.wanted.end());
    pass(time);
    world_.authority.unreachable_names.clear();
  }

  void revoke_all() {
    if (!world_.can_ask) return;
    ++losses_;
    for (const auto& [name, stored] : world_.holdings.stored) world_.authority.revoke(stored.certificate);
    // A proxy that is killed while it asks does not ask again before the next turn.
    const std::uint32_t kills_ppm = std::exchange(world_.kills_ppm, 0);
    world_.run_for(13h);
    world_.kills_ppm = kills_ppm;
    for (const auto& [name, stored] : world_.holdings.stored) {
      const bool is_covered = !name.starts_with('*') && world_.holdings.wanted.contains(route::wildcard_of(name));
      world_.check(is_covered || !world_.authority.has_revoked(stored.certificate),
                   name + " is revoked, and still served");
    }
  }

  void check_that_all_are_served() {
    for (const std::string& name : world_.holdings.wanted) {
      const bool is_served =
          world_.holdings.find(name) != nullptr || world_.holdings.find(route::wildcard_of(name)) != nullptr;
      world_.check(is_served, name + " has no certificate, hours after the trouble has ended");
    }
  }

  World world_;
  Rng& rng_ = world_.rng;
  std::uint64_t losses_ = 0;
};

}  // namespace

TEST_CASE("a year of renewals, outages and restarts has no expired certificate, and reaches no rate limit") {
  const auto [first, last] = seed_range(12);
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    CAPTURE(seed);
    CHECK(Year(seed, Plant::kNone).run() == "");
  }
}

TEST_CASE("each planted fault in the ordering is found") {
  for (const Plant plant : {Plant::kRestartLosesBook, Plant::kOutageCountsAsFailedOrder, Plant::kAdviceIgnored}) {
    std::string fault;
    for (std::uint64_t seed = 1; seed <= 40 && fault.empty(); ++seed) fault = Year(seed, plant).run();
    CAPTURE(static_cast<int>(plant));
    CHECK_FALSE(fault.empty());
  }
}

}  // namespace shoal::test::renewals
