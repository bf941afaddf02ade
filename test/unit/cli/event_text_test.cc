// Tests how the CLI prints events and servers.
#include "cli/show/event_text.h"

#include <doctest/doctest.h>

#include "cli/control_text.h"

namespace event_text_test {

using namespace shoal;
using namespace shoal::cli;

namespace {

ShownEvents read(std::string_view json) {
  ShownEvents out;
  REQUIRE(from_json(json, out));
  return out;
}

constexpr std::string_view kAnswer =
    R"({"events":[{"time":"T1","level":"info","event":"member joined","node":"a","addr":"10.0.0.1:7947"},)"
    R"({"time":"T2","level":"info","event":"server added","node":"a","server":"shoal-a-1","pool":"web"},)"
    R"({"time":"T3","level":"warn","event":"server held in rotation","node":"","server":"shoal-a-1","count":3},)"
    R"({"time":"T4","level":"info","event":"member joined","node":"ab","reason":"a"}],"next":5,"missed":2,"more":[]})";

}  // namespace

TEST_CASE("an event is shown as the log writes it, in both forms") {
  const ShownEvents told = read(kAnswer);
  CHECK(told.next == 5);
  CHECK(told.missed == 2);
  REQUIRE(told.events.size() == 4);
  CHECK(event_text(told.events[2], false) == "T3 warn server held in rotation node=\"\" server=shoal-a-1 count=3\n");
  CHECK(kAnswer.find(event_json(told.events[2])) != std::string::npos);
  CHECK(event_text(told.events[2], true).find("\x1b[33mwarn\x1b[0m") != std::string::npos);
  ShownEvents out;
  CHECK_FALSE(from_json("[]", out));
  CHECK_FALSE(from_json(R"({"events":[{"a":{}}]})", out));
}

TEST_CASE("a task's events are those that name it or its servers") {
  const std::vector<ShownEvent> about = events_about(read(kAnswer).events, {"a"});
  REQUIRE(about.size() == 3);
  CHECK(about[2].value_of("server") == "shoal-a-1");
  CHECK(events_about(read(kAnswer).events, {"b"}).empty());
}

TEST_CASE("nothing that others have named reaches the terminal as more than letters") {
  const ShownEvents told = read("{\"events\":[{\"event\":\"x\\u001b[31my\"}],\"next\":2,\"missed\":0}");
  CHECK(event_text(told.events[0], false) == " x?[31my\n");
  admin::Server server;
  server.node = "a\x1b[2J";
  server.state = admin::ServerState::kRefused;
  server.reason = "one\ntwo";
  const std::string text = servers_text({server}, false);
  CHECK(text.find('\x1b') == std::string::npos);
  CHECK(text.find("one?two") != std::string::npos);
}

TEST_CASE("colours move no column") {
  admin::Server serves, waits;
  serves.node = waits.node = "a";
  serves.state = admin::ServerState::kServing;
  waits.state = admin::ServerState::kWaiting;
  waits.reason = serves.reason = "why";
  std::string coloured = servers_text({serves, waits}, true);
  for (std::size_t at = coloured.find('\x1b'); at != std::string::npos; at = coloured.find('\x1b')) {
    coloured.erase(at, coloured.find('m', at) - at + 1);
  }
  CHECK(coloured == servers_text({serves, waits}, false));
}

}  // namespace event_text_test
