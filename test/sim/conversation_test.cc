// Tests tasks, a complete sidecar and a simulated HAProxy together, over a network that drops, delays and duplicates
// messages.
#include "sim/conversation.h"

#include <doctest/doctest.h>

namespace shoal::test::conversation_test {
namespace {

/// Simulates about a minute of random events: tasks start, depart, become unready and die, the sidecar restarts, and
/// HAProxy reloads. Two minutes without faults follow. Returns an error message, or an empty string on success.
std::string talk(std::uint64_t seed) {
  Rng rng(mix64(seed ^ 0x7a1c));
  ConversationOptions options;
  options.seed = seed;
  options.lost_ppm = static_cast<std::uint32_t>(rng.below(std::uint64_t{400'000}));
  options.repeated_ppm = static_cast<std::uint32_t>(rng.below(std::uint64_t{200'000}));
  options.late_ppm = static_cast<std::uint32_t>(rng.below(std::uint64_t{200'000}));
  options.version = kHaproxyVersions[seed % kHaproxyVersions.size()];
  Conversation all(options);
  for (std::uint64_t i = 0; i < 4 + rng.below(std::uint64_t{5}); ++i) all.join(!rng.one_in(4));
  for (int step = 0; step < 60; ++step) {
    const auto task = static_cast<std::size_t>(rng.below(std::uint64_t{all.tasks()}));
    switch (rng.below(std::uint64_t{12})) {
      case 0: all.depart(task, false); break;
      case 1: all.depart(task, true); break;
      case 2: all.unready(task); break;
      case 3: all.kill(task); break;
      case 4: all.begin(task); break;
      case 5: rng.one_in(4) ? all.restart_sidecar() : all.haproxy().reload(); break;
      default: all.ready(task);
    }
    all.run_for(rng.below(Duration(2s)));
  }
  all.calm_down();
  all.run_for(120s);
  return all.untruth().empty() ? all.complaint() : all.untruth();
}

void check(std::uint64_t first, std::uint64_t last) {
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    CAPTURE(seed);
    CHECK(talk(seed) == "");
  }
}

TEST_CASE("whatever the network does to their words, all tasks end where they want to be, and hear so") {
  check(1, 50);
}
TEST_CASE("the same with 250 seeds more") { check(51, 300); }

TEST_CASE("canary: a sidecar that hears no announcement, or no depart, is found out") {
  for (const std::string_view query : {announce::kAnnounceQuery, announce::kDepartQuery}) {
    Conversation all({});
    all.deaf_to = query;
    const std::size_t task = all.join(true);
    all.ready(task);
    all.run_for(20s);
    CHECK((all.complaint() == "") == (query == announce::kDepartQuery));
    all.depart(task, false);
    all.run_for(20s);
    CHECK((all.complaint() == "") == (query == announce::kAnnounceQuery));
  }
}

TEST_CASE("a peer that does not count its starts announces itself, departs and announces itself again") {
  Conversation all({});
  const std::size_t peer = all.join(false);
  for (int life = 0; life < 3; ++life) {
    all.ready(peer);
    all.run_for(20s);
    CHECK(all.complaint() == "");
    all.depart(peer, false);
    all.run_for(20s);
    CHECK(all.complaint() == "");
    all.begin(peer);
  }
}

}  // namespace
}  // namespace shoal::test::conversation_test
