#include "config/duration.h"

#include <doctest/doctest.h>

namespace duration_test {

using namespace shoal;
using namespace shoal::config;

TEST_CASE("durations are written in falling units, each once") {
  CHECK(parse_duration("500ms") == Duration(500ms));
  CHECK(parse_duration("30s") == Duration(30s));
  CHECK(parse_duration("1m30s") == Duration(90s));
  CHECK(parse_duration("2h") == Duration(2h));
  CHECK(parse_duration("1h1m1s1ms") == Duration(1h + 1min + 1s + 1ms));
  CHECK(parse_duration("0s") == Duration(0s));
  for (const char* bad : {"", "30", "s", "-5s", "+5s", "5s5s", "5s1m", "1w", "1.s", ".5s", "1.500s", "1,500ms", "0.5ms",
                          "1m, 30s", "99999999999999999999s", "9999999999h", "1m30", "ms", "30 000 s"}) {
    CAPTURE(bad);
    CHECK_FALSE(parse_duration(bad).has_value());
  }
}

TEST_CASE("what can mean one duration alone is that one") {
  for (const char* text : {"1m30s", "1m 30s", " 90 s\n", "90sec", "90 Seconds", "1.5m", "1,5 min", "1 minute 30 secs",
                           "90S", "90000 milliseconds", "1.50M"}) {
    CAPTURE(text);
    CHECK(parse_duration(text) == Duration(90s));
  }
  CHECK(parse_duration("0") == Duration(0s));
  CHECK(parse_duration("0.25s") == Duration(250ms));
  CHECK(parse_duration("1 day 12h") == Duration(36h));
}

TEST_CASE("a duration printed is the duration read") {
  for (const char* text : {"500ms", "30s", "1m30s", "2h", "1h1ms", "0s"}) {
    CAPTURE(text);
    CHECK(duration_text(parse_duration(text).value()) == text);
  }
}

}  // namespace duration_test
