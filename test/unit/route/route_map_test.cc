#include "route/route_map.h"

#include <doctest/doctest.h>

#include "base/words.h"
#include "made_up.h"
#include "support/texts.h"

namespace shoal::route::route_map_test {
namespace {

using test::contains;
using Rows = std::vector<std::pair<std::string, Entry>>;
using Commands = std::vector<std::string>;

const std::string stored_file =
    "# shoal routes 1\n"
    "# shoal writes this file; see `shoal routes`.\n"
    "# The last line marks the end of the file.\n"
    "*/ shoal\n"
    "app.example.com/ web\n"
    "app.example.com/api/ api/api\n"
    "#@ app.example.com web 1767000000000 1767000000001\n"
    "#@ app.example.com/api api 1767000000002 1767000000002 strip\n"
    "#@ old.example.com (removed) 1767000000003 1767000000003\n"
    "# end of shoal routes 1\n";
const Rows stored_rows = {{"app.example.com", {{"web"}, 1767000000000, 1767000000001}},
                          {"app.example.com/api", {{"api", Options(true, "")}, 1767000000002, 1767000000002}},
                          {"old.example.com", {{}, 1767000000003, 1767000000003}}};

MapFile read(std::string_view text) {
  const Result<MapFile> file = parse_map_file(text);
  INFO(text);
  REQUIRE(file.ok());
  return file.ok() ? file.value() : MapFile{};
}

std::string refusal(std::string_view text) {
  const Result<MapFile> file = parse_map_file(text);
  return file.ok() ? "none" : file.error().message;
}

std::string text_of(const Routes& routes, const Rows& rows) {
  RouteTable table;
  for (const auto& [route, entry] : rows) table.put(route, entry);
  return map_file_text(map_entries(routes), table);
}

/// Formats `map` like HAProxy's response to `show map FILE`.
std::string listing(const MapEntries& map) {
  std::string out;
  for (const auto& [key, value] : map) out.append("0x55d0c8a3b2f0 ").append(key).append(" ").append(value) += '\n';
  return out + "\n";
}

void execute(std::string_view command, MapEntries& map) {
  const std::string_view verb = take_word(command);
  REQUIRE((take_word(command) == "map" && take_word(command) == "/m"));
  const std::string key(take_word(command));
  // `add` must not name an existing key, because HAProxy would keep both entries and use the older one.
  REQUIRE(map.erase(key) == (verb == "add" ? 0 : 1));
  if (verb != "del") map[key] = take_word(command);
}

}  // namespace

TEST_CASE("The map's file has the routes in force for HAProxy, and the table for the next start") {
  const Routes routes = {
      {"*", {"shoal"}}, {"app.example.com", {"web"}}, {"app.example.com/api", {"api", Options(true, "")}}};
  CHECK(text_of(routes, stored_rows) == stored_file);
  CHECK(read(stored_file).entries == stored_rows);
  CHECK(read(stored_file).damaged_lines == 0);
}

TEST_CASE("A map's file that an editor has saved gives the same table, or an error") {
  for (const std::string& text : test::saved_forms(stored_file)) {
    CAPTURE(text);
    CHECK(read(text).entries == stored_rows);
  }
  for (const test::RefusedForm& form : test::refused_forms(stored_file)) {
    CHECK(test::contains(test::message_of(parse_map_file(form.bytes)), form.cause));
  }
}

TEST_CASE("A new map's file may be empty or have comments, but nobody's entries are overwritten") {
  for (const char* text : {"", "\n", "\xef\xbb\xbf", "# Kept by shoal.\r\n  # Do not edit.\r\n"}) {
    CHECK(read(text).entries.empty());
  }
  CHECK(contains(refusal("# ours\nshop.example.com/ shop\n"), "did not write; move them to proxy.routes"));
  CHECK(contains(refusal("shop.example.com/ shop\n" + stored_file), "did not write"));
  CHECK(contains(refusal("global\n  daemon\n"), "did not write"));
  CHECK(contains(refusal("# shoal routes 2\n"), "later shoal's format; update shoal"));
  CHECK(contains(refusal("# shoal routes 10\n"), "later shoal's format"));
}

TEST_CASE("A damaged line costs its own route alone, and is counted") {
  const MapFile file = read("# shoal routes 1\n#@ a.com web 1\n#@ b.com web 1 1\n\x01\x02\n#@ c;.com web 1 1\n");
  CHECK(file.entries == Rows{{"b.com", {{"web"}, 1, 1}}});
  CHECK(file.damaged_lines == 2);
}

TEST_CASE("A file from a version that wrote no footer is whole") {
  const MapFile file =
      read("# shoal routes 1\n# shoal writes this file; see `shoal routes`.\na.com/ web\n#@ a.com web 1 1");
  CHECK((file.entries.size() == 1 && file.damaged_lines == 0));
}

TEST_CASE("After a power cut, a loss is reported, and no route that is left gets the requests of a lost one") {
  Rows rows;
  Routes routes;
  for (const char* route : {"*", "*.b.com", "a.com", "a.com-x.org", "a.com/api", "a.com/api/v2", "x.b.com", "z.com"}) {
    rows.push_back({route, {{"web", Options(std::string_view(route).ends_with("api"), "")}, 1, 1}});
    routes.emplace(route, rows.back().second.target);
  }
  const std::string whole = text_of(routes, rows);
  const auto check = [&](const std::string& text) {
    CAPTURE(text);
    const Result<MapFile> file = parse_map_file(text);
    REQUIRE(file.ok());
    const Rows& left = file.value().entries;
    for (const auto& row : left) REQUIRE(std::find(rows.begin(), rows.end(), row) != rows.end());
    for (const auto& lost : rows) {
      if (std::find(left.begin(), left.end(), lost) != left.end()) continue;
      REQUIRE((file.value().damaged_lines > 0 || text.ends_with("`shoal routes`.\n")));
      for (const auto& row : left) REQUIRE((row.first[0] != '*' && !lost.first.starts_with(row.first + "/")));
    }
    return left.size();
  };
  for (std::size_t at = 1; at < whole.size(); ++at) {
    check(whole.substr(0, at));
    check(whole.substr(0, at) + std::string(whole.size() - at, '\0'));
    check(std::string(at, '\0') + whole.substr(at));
    check(std::string(whole).replace(at, 40, 40, '\0'));
  }
  CHECK(check(std::string(4096, '\0')) == 0);
  CHECK(check(std::string(whole).replace(whole.find("#@ x.b.com"), 4, 4, '\0')) == 2);
}

TEST_CASE("Zero bytes do not make somebody else's file ours") {
  const std::string zeros(64, '\0');
  CHECK(contains(refusal("shop.example.com/ sh" + zeros), "did not write"));
  CHECK(contains(refusal("# ours\nshop.example.com/ shop\n" + zeros), "did not write"));
  CHECK(parse_map_file(zeros + "op\nshop.example.com/ shop\n").error().code == kUnknownAuthor);
  CHECK(contains(refusal("# shoal routes 2" + zeros), "later shoal's format"));
  CHECK(contains(refusal(zeros + "\n#@ a.com web 1 1\n# end of shoal routes 2\n"), "later shoal's format"));
}

TEST_CASE("Any table comes back from its file, and a damaged file gives only routes that can be written") {
  Rng rng(1);
  for (int round = 0; round < 1500; ++round) {
    const Routes routes = any_routes(rng);
    Rows rows;
    for (const auto& [route, target] : routes) rows.emplace_back(route, any_entry(rng));
    const std::string text = text_of(routes, rows);
    REQUIRE(read(text).entries == rows);
    const Result<MapFile> file = parse_map_file(test::damaged(rng, text));
    if (file.ok()) REQUIRE(read(text_of({}, file.value().entries)).damaged_lines == 0);
  }
}

TEST_CASE("No step from one map to another sends a request where neither of them does") {
  Rng rng(2);
  for (int round = 0; round < 400; ++round) {
    CAPTURE(round);
    const MapEntries before = map_entries(any_routes(rng));
    MapEntries after = map_entries(any_routes(rng));
    for (const auto& entry : before) {
      if (rng.one_in(3)) after.insert(entry);
    }
    std::vector<AnyRequest> requests;
    while (requests.size() < 20) requests.emplace_back(rng);
    MapEntries map = before;
    const Commands commands = map_commands("/m", listing(before), after).value();
    for (const std::string& command : commands) {
      execute(command, map);
      for (const AnyRequest& request : requests) {
        const std::string value = request.value_in(map);
        REQUIRE((value == request.value_in(before) || value == request.value_in(after)));
      }
    }
    REQUIRE(map == after);
    REQUIRE(map_commands("/m", listing(map), after).value().empty());
  }
}

TEST_CASE("A key that was added by hand is deleted by one command") {
  CHECK(map_commands("/m", "0x1 a;b\\c web\n", {}).value() == Commands{"del map /m a\\;b\\\\c"});
}

TEST_CASE("The ranges of a former allow stay for the requests under way, until there are too many") {
  MapEntries before = {{"a.com/", "&web&allow=web/1&"}, {":allow:web/1/8/7F", "1"}};
  const MapEntries after = {{"a.com/", "web"}};
  CHECK(map_commands("/m", listing(before), after).value() == Commands{"set map /m a.com/ web"});
  for (int i = 0; i < 1000; ++i) before[":allow:web/2/8/" + std::to_string(i)] = "1";
  CHECK(map_commands("/m", listing(before), after).value().size() == before.size());
}

TEST_CASE("A HAProxy that does not use the map is not taken for one with an empty map") {
  const MapEntries wanted = {{"a.com/", "web"}};
  CHECK(map_commands("/m", "\n", wanted).value() == Commands{"add map /m a.com/ web"});
  const auto commands = map_commands("/m", "Unknown map identifier. Please use #<id> or <file>.\n\n", wanted);
  REQUIRE_FALSE(commands.ok());
  CHECK(commands.error().message.starts_with("HAProxy does not use /m: Unknown map identifier"));
}

}  // namespace shoal::route::route_map_test
