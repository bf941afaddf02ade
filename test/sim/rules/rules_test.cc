#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "sim/rules/world.h"
#include "support/seed_range.h"

namespace shoal::test::rules {
namespace {

Member& any_of(World& world) {
  const std::vector<Member*> living = world.living();
  return *living[world.rng.below(living.size())];
}

std::string any_rule(Rng& rng) {
  if (rng.one_in(6)) return {};
  // Some rules are long, so that the full set of rules does not fit into one message.
  const std::string value(rng.one_in(4) ? 120 : 2, 'v');
  return "version=" + value + " " + std::to_string(rng.below(100)) + "%";
}

Member& start_skewed(World& world, bool is_sidecar) {
  Member& member = world.start(is_sidecar);
  member.clock_ms = world.rng.one_in(2) ? 0 : static_cast<std::int64_t>(world.rng.below(7'200'000)) - 3'600'000;
  return member;
}

bool everybody_has(const World& world, const share::RuleBook& book) {
  const std::vector<Member*> living = world.living();
  return std::all_of(living.begin(), living.end(),
                     [&book](const Member* member) { return member->book.digest() == book.digest(); });
}

void make_trouble(World& world) {
  Rng& rng = world.rng;
  const std::uint64_t backends = rng.one_in(4) ? 30 : 2;
  for (std::uint64_t steps = 10 + rng.below(40); steps > 0; --steps) {
    const std::uint64_t what = rng.below(10);
    if (what == 0) {
      world.partition(rng.one_in(2));
    } else if (what < 3) {
      world.kill(any_of(world));
      start_skewed(world, rng.one_in(3));
    } else {
      const std::string backend = "web" + std::string(rng.below(backends), 'x');
      for (std::uint64_t at_once = 1 + rng.below(2); at_once > 0; --at_once) {
        Member& at = any_of(world);
        world.command(at, backend, any_rule(rng));
      }
    }
    world.run_for(rng.below(rng.one_in(3) ? Duration(10s) : Duration(200ms)));
  }
}

/// Checks that all members end up with the newest rules despite lost and duplicated packets, partitions, restarts,
/// clock skew and concurrent commands. Returns an error message, or an empty string on success.
std::string converge(std::uint64_t seed, Plant plant) {
  World world(seed, plant);
  Rng& rng = world.rng;
  world.loss_ppm = static_cast<std::uint32_t>(rng.below(400'000));
  world.repeat_ppm = static_cast<std::uint32_t>(rng.below(200'000));
  world.gossip_delay = 100ms + rng.below(3s);
  for (std::uint64_t members = 3 + rng.below(8); members > 0; --members) start_skewed(world, rng.one_in(3));
  make_trouble(world);

  world.partition(false);
  world.loss_ppm = 0;
  start_skewed(world, true);
  world.run_for(1s);  // Wait until no message from a killed member is still in transit.
  share::RuleBook newest;
  for (const Member* member : world.living()) {
    for (const share::VersionedRule& rule : member->book.all()) newest.merge(rule);
  }
  world.run_for(50s);
  if (!everybody_has(world, newest)) return "the newest rules have not reached everybody";
  if (world.most_open > share::RuleSync::kExchangesMax) return "too many exchanges at once";
  world.run_for(20s);
  const std::size_t requests = world.requests;
  world.run_for(10min);
  if (world.requests != requests) return "members with equal books go on asking";

  const share::VersionedRule last = world.command(any_of(world), "web", "last=one 1%");
  world.run_for(10s);
  for (const Member* member : world.living()) {
    if (member->book.find("web")->text != last.text) return "the last command has lost";
  }
  return {};
}

/// Checks that a traffic-splitting rule survives when the sidecar is replaced repeatedly. A new sidecar normally learns
/// the rule from the tasks. If the tasks are of the Go prototype, which knows no rules, the rule must come from the
/// previous sidecar. Returns an error message, or an empty string on success.
std::string replace_sidecars(std::uint64_t seed, Plant plant) {
  World world(seed, plant);
  Rng& rng = world.rng;
  const bool are_prototypes = rng.one_in(2);
  Member* sidecar = &world.start(true);
  Member* task = &world.start(false, are_prototypes);
  world.run_for(2s);
  const share::VersionedRule rule = world.command(*sidecar, "web", "version=v2 0%");
  std::size_t enabled = 0;
  std::size_t without_rule = 0;
  world.on_enable = [&](const Member& at) { ++(at.book.find("web") != nullptr ? enabled : without_rule); };
  for (int round = 0; round < 5; ++round) {
    world.run_for(5s);
    if (are_prototypes) {
      Member& last = *std::exchange(sidecar, &world.start(true));
      world.run_for(3s);
      world.kill(last);
      continue;
    }
    world.kill(*sidecar);
    world.run_for(6s);
    Member& last = *std::exchange(task, &world.start(false));  // Replace the task while no sidecar is running.
    world.run_for(2s);
    world.kill(last);
    sidecar = &world.start(true);
  }
  world.run_for(5s);
  if (without_rule > 0) return "a server was enabled before the rule was known";
  if (enabled < 5) return "a sidecar has enabled no server";
  return sidecar->book.find("web")->version == rule.version ? "" : "the rule is lost";
}

std::size_t most_in_a_second(const std::vector<Instant>& times) {
  std::size_t most = 0;
  for (std::size_t first = 0, last = 0; last < times.size(); ++last) {
    while (times[last] - times[first] >= 1s) ++first;
    most = std::max(most, last - first + 1);
  }
  return most;
}

template <typename Run>
std::string first_fault(Run run, Plant plant) {
  std::string fault;
  for (std::uint64_t seed = 1; seed <= 100 && fault.empty(); ++seed) fault = run(seed, plant);
  return fault;
}

}  // namespace

TEST_CASE("rules converge, and the newest wins") {
  const auto [first, last] = test::seed_range(150);
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    CAPTURE(seed);
    REQUIRE(converge(seed, Plant::kNone) == "");
  }
}

TEST_CASE("a rule outlives all sidecars, and a new one knows it before it enables a server") {
  const auto [first, last] = test::seed_range(150);
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    CAPTURE(seed);
    REQUIRE(replace_sidecars(seed, Plant::kNone) == "");
  }
}

TEST_CASE("a command costs 1,000 tasks about one request each, however many rules there are") {
  World world(1, Plant::kNone);
  world.tells_only_of_sidecars = true;
  world.gossip_delay = 2s;
  const std::vector<Member*> sidecars = {&world.start(true), &world.start(true), &world.start(true)};
  world.run_for(3s);
  for (int i = 0; i < 40; ++i) world.command(*sidecars[0], "web-" + std::to_string(i), "version=v2 5%");
  for (int i = 0; i < 1000; ++i) world.start(false);
  world.run_for(20s);
  for (Member* sidecar : sidecars) sidecar->requests_got.clear();
  world.requests = 0;
  world.command(*sidecars[0], "web-7", "version=v2 25%");
  world.run_for(6s);
  CHECK(everybody_has(world, sidecars[0]->book));
  world.run_for(1min);
  MESSAGE("requests: " << world.requests
                       << "; at a sidecar in a second: " << most_in_a_second(sidecars[0]->requests_got));
  CHECK(world.requests < 1200);

  for (int i = 0; i < 100; ++i) {  // Simulate a runaway script that changes the rule ten times a second.
    world.command(*sidecars[0], "web-7", "version=v2 " + std::to_string(i) + "%");
    world.run_for(100ms);
  }
  world.run_for(10s);
  CHECK(everybody_has(world, sidecars[0]->book));
  for (const Member* sidecar : sidecars) CHECK(most_in_a_second(sidecar->requests_got) < 600);
}

TEST_CASE("planted faults are found") {
  CHECK(first_fault(converge, Plant::kTiesStay) == "the newest rules have not reached everybody");
  CHECK(first_fault(converge, Plant::kOnlyPulls) == "the newest rules have not reached everybody");
  CHECK(first_fault(converge, Plant::kClockAlone) == "the last command has lost");
  CHECK(first_fault(replace_sidecars, Plant::kNeverWaits) == "a server was enabled before the rule was known");
  CHECK(first_fault(replace_sidecars, Plant::kAnnouncesNothing) == "a server was enabled before the rule was known");
}

}  // namespace shoal::test::rules
