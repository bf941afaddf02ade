#include "serf/address_tracker.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace shoal::serf::address_tracker_test {
namespace {

using Source = AddressTracker::Source;
using Lookup = AddressTracker::Lookup;

constexpr AddressTracker::Check kPresent{.present = true};
constexpr AddressTracker::Check kMissing{.present = false};

IpAddress ip(const char* text) { return IpAddress::parse(text).value_or(IpAddress{}); }

struct Host {
  explicit Host(Source source, const char* addr = "10.0.0.1", bool is_task = true)
      : tracker({ip(addr), 7946}, source, is_task) {
    tracker.start(now, true);
  }

  /// Advances the clock to the tracker's next check, runs the check, and returns the resulting changes as text.
  std::string check(const AddressTracker::Check& seen, const std::vector<IpAddress>& candidates = {}) {
    now = tracker.next_deadline();
    const AddressTracker::Changes changes = tracker.on_check(now, seen, candidates);
    std::string text = changes.regained ? "regained" : "";
    if (changes.lost) text += "lost";
    if (changes.moved) text.append("moved to ").append(to_text(tracker.advertised()));
    return text;
  }

  Instant now{};
  AddressTracker tracker;
};

TEST_CASE("the source of an address that was chosen by routes") {
  const Endpoint local{ip("127.0.0.1"), 7946};
  const Endpoint remote{ip("10.0.0.9"), 7946};
  struct Row {
    const char* addr;
    std::vector<Endpoint> seeds;
    bool seeds_hidden;
    Source source;
  };
  const std::vector<Row> rows = {
      {"10.0.0.1", {}, false, Source::kRoute},          {"10.0.0.1", {local, remote}, false, Source::kRoute},
      {"10.0.0.1", {local}, false, Source::kLocalSeed}, {"127.0.0.1", {local}, true, Source::kLocalSeed},
      {"127.0.0.1", {local}, false, Source::kFallback}, {"", {remote}, false, Source::kFallback},
  };
  for (const Row& row : rows) CHECK(AddressTracker::source_of(ip(row.addr), row.seeds, row.seeds_hidden) == row.source);
}

TEST_CASE("the source decides where a better address and a replacement are looked for") {
  struct Row {
    Source source;
    bool is_task;
    bool has_sidecar;
    Lookup while_present;
    Lookup when_missing;
  };
  const std::vector<Row> rows = {
      {Source::kSettings, true, true, Lookup::kNone, Lookup::kNone},
      {Source::kInterface, true, true, Lookup::kNone, Lookup::kInterface},
      {Source::kRoute, true, true, Lookup::kNone, Lookup::kRoute},
      {Source::kLocalSeed, true, true, Lookup::kLocalSidecars, Lookup::kRoute},
      {Source::kLocalSeed, false, true, Lookup::kNone, Lookup::kRoute},
      {Source::kFallback, true, false, Lookup::kRoute, Lookup::kRoute},
      {Source::kFallback, true, true, Lookup::kNone, Lookup::kRoute},
      {Source::kFallback, false, true, Lookup::kRoute, Lookup::kRoute},
  };
  for (const Row& row : rows) {
    Host host(row.source, "10.0.0.1", row.is_task);
    CHECK(host.tracker.lookup({true, row.has_sidecar}) == row.while_present);
    CHECK(host.tracker.lookup({false, row.has_sidecar}) == Lookup::kNone);
    host.check(kMissing);
    CHECK(host.tracker.lookup({false, row.has_sidecar}) == row.when_missing);
  }
}

TEST_CASE("a configured address that the host never had is not checked") {
  for (const Source source : {Source::kSettings, Source::kRoute}) {
    AddressTracker tracker({ip("10.0.0.1"), 7946}, source, true);
    tracker.start(Instant{}, false);
    tracker.on_contact(Instant{});
    CHECK(tracker.next_deadline() == (source == Source::kSettings ? kNever : Instant{} + 1s));
  }
}

TEST_CASE("an address is replaced when it is missing twice in a row") {
  Host host(Source::kRoute);
  const std::vector other = {ip("::ffff:10.0.0.2")};
  CHECK(host.check(kMissing, other).empty());
  CHECK(host.tracker.next_deadline() == host.now + 300ms);
  CHECK(host.tracker.slack() == 0s);
  CHECK(host.check(kPresent, other).empty());
  CHECK(host.tracker.next_deadline() == host.now + 1s);
  CHECK(host.tracker.slack() == 1s);
  CHECK(host.check(kMissing, other).empty());
  CHECK(host.check(kMissing, other) == "moved to 10.0.0.2:7946");
  CHECK(host.tracker.advertised().addr == ip("10.0.0.2"));
  CHECK(host.check(kMissing, {ip("10.0.0.3")}).empty());
}

TEST_CASE("news of a member does not shorten the grace for a missing address") {
  Host host(Source::kLocalSeed);
  host.check(kMissing);
  host.tracker.on_contact(host.now);
  CHECK(host.tracker.next_deadline() == host.now + 300ms);
}

TEST_CASE("a loss is reported once, and ends when the address returns or another appears") {
  Host host(Source::kRoute);
  host.check(kMissing);
  CHECK_FALSE(host.tracker.is_lost());
  CHECK(host.check(kMissing, {ip("")}) == "lost");
  CHECK(host.check(kMissing, {ip("127.0.0.1")}).empty());
  CHECK(host.tracker.is_lost());
  SUBCASE("it returns") { CHECK(host.check(kPresent) == "regained"); }
  SUBCASE("another appears") { CHECK(host.check(kMissing, {ip("10.0.0.2")}) == "moved to 10.0.0.2:7946"); }
  CHECK_FALSE(host.tracker.is_lost());
  CHECK(host.check(kPresent).empty());
}

TEST_CASE("an address that the lookup finds again is neither lost nor replaced by itself") {
  for (const Source source : {Source::kInterface, Source::kRoute}) {
    Host host(source);
    for (int i = 0; i < 4; ++i) CHECK(host.check(kMissing, {ip("10.0.0.1")}).empty());
  }
}

TEST_CASE("a configured address is never replaced, and a configured interface may be loopback") {
  for (const Source source : {Source::kSettings, Source::kInterface}) {
    Host host(source);
    host.check(kMissing);
    CHECK(host.check(kMissing, {ip("127.0.0.2")}) ==
          (source == Source::kSettings ? "lost" : "moved to 127.0.0.2:7946"));
  }
}

TEST_CASE("a node that started before the network moves once") {
  Host host(Source::kFallback, "127.0.0.1");
  CHECK(host.check(kPresent, {ip("127.0.0.1")}).empty());
  CHECK(host.check(kPresent, {ip("10.0.0.1")}) == "moved to 10.0.0.1:7946");
  CHECK(host.tracker.source() == Source::kRoute);
  CHECK(host.check(kPresent, {ip("10.0.0.2")}).empty());
}

TEST_CASE("a task with a local seed moves to a local sidecar's address, unless it shares one already") {
  Host host(Source::kLocalSeed);
  host.tracker.on_contact(host.now);
  CHECK(host.tracker.next_deadline() == host.now);
  CHECK(host.check(kPresent, {ip("127.0.0.1")}).empty());
  CHECK(host.check(kPresent, {ip("10.0.0.2"), ip("::ffff:10.0.0.1"), ip("10.0.0.3")}).empty());
  CHECK(host.check(kPresent, {ip("10.0.0.2")}) == "moved to 10.0.0.2:7946");
}

}  // namespace
}  // namespace shoal::serf::address_tracker_test
