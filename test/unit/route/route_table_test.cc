#include "route/route_table.h"

#include <doctest/doctest.h>

#include "made_up.h"
#include "support/texts.h"

namespace shoal::route::route_table_test {
namespace {

std::string host(std::size_t number) { return "h" + std::to_string(number) + ".example.com"; }

}  // namespace

TEST_CASE("An entry's text is what other releases store and send") {
  CHECK(entry_line("a.example.com/api", {{"api", Options(true, "")}, 5, 7}) == "a.example.com/api api 5 7 strip\n");
  CHECK(entry_line("*", {{"web"}, 5, 7}) == "* web 5 7\n");
  CHECK(to_text(Entry{{}, 5, 7}) == "(removed) 5 7");
  CHECK(parse_entry(" api\t5 7 strip later words\r\n") == Entry{{"api", Options(true, "")}, 5, 7});
  CHECK(parse_entry("api 5 7 later") == Entry{{"api"}, 5, 7});
}

TEST_CASE("An entry needs a parsed route, a backend that tasks may have, and two times") {
  for (const char* line : {"", "a.com", "a.com web", "a.com web 1", "a.com web 1 x", "a.com web 1 2x", "a.com web -1 2",
                           "a.com web 1 9223372036854775807", "a.com web 1 99999999999999999999", "a.com we/b 1 2",
                           "a.com shoal_next 1 2", "A.com web 1 2", "a.com/ web 1 2", "a.com/a;b web 1 2"}) {
    CHECK_FALSE_MESSAGE(parse_entry_line(line).has_value(), line);
  }
  CHECK(parse_entry(std::string(64, 'b') + " 1 2").has_value());
  CHECK_FALSE(parse_entry(std::string(65, 'b') + " 1 2").has_value());
}

TEST_CASE("Any entry is read as it was written, and what is read of a damaged one can be passed on") {
  Rng rng(1);
  for (int round = 0; round < 10'000; ++round) {
    const std::pair<std::string, Entry> row{any_route(rng), any_entry(rng)};
    const std::string line = entry_line(row.first, row.second);
    REQUIRE(parse_entry_line(line) == row);
    if (const auto read = parse_entry_line(test::damaged(rng, line))) {
      REQUIRE(is_table_key(read->first));
      REQUIRE((read->second.is_removed() || is_backend_name(read->second.target.backend)));
      REQUIRE(parse_entry_line(entry_line(read->first, read->second)) == read);
    }
  }
}

TEST_CASE("Of two different entries exactly one is the newer, on every proxy") {
  CHECK(Entry{{"a"}, 9, 3}.is_newer_than({{"b"}, 1, 2}));
  CHECK(Entry{{"a"}, 1, 3}.is_newer_than({{"b"}, 2, 3}));
  Rng rng(2);
  for (int round = 0; round < 5000; ++round) {
    const Entry a = any_entry(rng);
    const Entry b = any_entry(rng);
    const Entry c = any_entry(rng);
    REQUIRE(a.is_newer_than(b) + b.is_newer_than(a) == (a == b ? 0 : 1));
    if (a.is_newer_than(b) && b.is_newer_than(c)) REQUIRE(a.is_newer_than(c));
  }
}

TEST_CASE("Whoever follows the changes has the table, whose counts are those of its rows") {
  Rng rng(3);
  RouteTable table;
  std::map<std::string, Entry> wanted;
  std::map<std::string, Entry> copy;
  std::uint64_t seen = 0;
  for (int round = 0; round < 500; ++round) {
    for (std::uint64_t count = rng.below(6); count > 0; --count) {
      const std::string route = any_route(rng);
      REQUIRE(table.put(route, wanted[route] = any_entry(rng)));
    }
    for (const auto* row = table.next_after(seen); row != nullptr; row = table.next_after(seen)) {
      seen = row->second.change;
      copy[row->first] = row->second.entry;
    }
    REQUIRE((copy == wanted && seen == table.changes()));
    std::multiset<std::string> owners;
    for (const auto& [route, entry] : wanted) {
      if (!entry.is_removed()) owners.insert(entry.target.backend);
    }
    REQUIRE(table.live() == owners.size());
    REQUIRE(table.owners() == std::set(owners.begin(), owners.end()).size());
  }
}

TEST_CASE("A full table takes no further route or backend, but changes and removals") {
  RouteTable table;
  for (std::size_t i = 0; i < RouteTable::kLiveMax; ++i) {
    REQUIRE(table.put(host(i), {{"b" + std::to_string(i % RouteTable::kOwnersMax)}, 1, 1}));
  }
  const std::uint64_t changes = table.changes();
  CHECK_FALSE(table.put("new.example.com", {{"b0"}, 2, 2}));
  CHECK_FALSE(table.put(host(0), {{"new"}, 2, 2}));
  CHECK(table.changes() == changes);
  CHECK(table.put(host(0), {{"b1"}, 2, 2}));
  CHECK(table.put(host(1), {{}, 2, 2}));
  CHECK(table.put("new.example.com", {{"b0"}, 2, 2}));
}

TEST_CASE("Of too many removals the oldest is forgotten, and not learnt again") {
  RouteTable table;
  REQUIRE(table.put("live.example.com", {{"web"}, 0, 0}));
  for (std::size_t i = 1; i <= RouteTable::kRemovedMax + 1; ++i) {
    REQUIRE(table.put(host(i), {{}, 0, static_cast<std::int64_t>(i)}));
  }
  CHECK(table.rows().size() == RouteTable::kRemovedMax + 1);
  CHECK(table.find(host(1)) == nullptr);
  CHECK(table.find(host(2)) != nullptr);
  CHECK(table.live() == 1);
  // The table has discarded its record of this old removal and must not accept it again. Otherwise two proxies would
  // keep sending the record to each other.
  CHECK_FALSE(table.put(host(1), {{}, 0, 1}));
}

}  // namespace shoal::route::route_table_test
