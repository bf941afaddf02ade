#include "config/words.h"

#include <doctest/doctest.h>

#include "base/rng.h"
#include "config/text.h"
#include "config/toml_loader.h"

namespace words_test {

using namespace shoal;
using namespace shoal::config;

namespace {

Words tidied(std::string_view key, Words words) {
  CAPTURE(std::string(key));
  CHECK(tidy_words(*find_setting(key), words).empty());
  return words;
}

}  // namespace

TEST_CASE("text becomes words as the type wants") {
  Words words;
  CHECK(words_from_text(*find_setting("gossip.join"), "a, b ,c", words).empty());
  CHECK(words == Words{"a", "b", "c"});
  CHECK_FALSE(words_from_text(*find_setting("gossip.join"), "a,,b", words).empty());
  CHECK(words_from_text(*find_setting("worker.command"), R"(["a","b,c"])", words).empty());
  CHECK(words == Words{"a", "b,c"});
  CHECK(words_from_text(*find_setting("worker.command"), "./server --port 80", words).find("JSON array") !=
        std::string::npos);
  CHECK(words_from_text(*find_setting("haproxy.server_options"), "check inter 2s", words).empty());
  CHECK(words == Words{"check inter 2s"});
}

TEST_CASE("a value that hands and tools have dressed up is the plain one") {
  const struct {
    const char *key, *said, *meant;
  } rows[] = {
      {"log.level", " INFO", "info"},
      {"log.level", "inof", "inof"},
      {"gossip.profile", "LAN\r", "lan"},
      {"worker.restart", "on_failure", "on-failure"},
      {"task.adaptive_weight", "Yes", "true"},
      {"haproxy.dry_run", "0", "false"},
      {"worker.health", "False", "off"},
      {"rpc.bind", "OFF", "off"},
      {"gossip.snapshot_dir", "none", "off"},
      {"gossip.snapshot_dir", "./None", "./None"},
      {"task.drain_timeout", "30 sec", "30s"},
      {"task.drain_timeout", "90s", "90s"},
      {"task.drain_timeout", "30", "30"},
      {"task.weight", "\"100\" ", "100"},
      {"task.weight", "007", "7"},
      {"task.weight", "10,000", "10,000"},
      {"task.backend", "'web'\n", "web"},
      {"node.name", "web\u00a0of James\u2019", "web\u00a0of James\u2019"},
      {"node.name", "it's", "it's"},
      {"rpc.auth_key", " \"a secret\" \r\n", " \"a secret\" "},
  };
  for (const auto& row : rows) {
    CAPTURE(row.said);
    CHECK(tidied(row.key, {row.said}) == Words{row.meant});
  }
}

TEST_CASE("a pasted character around a value is an error, because it would make another name") {
  const struct {
    const char *key, *said, *cause;
  } rows[] = {
      {"task.backend", "\u201cweb\u201d", "curly quote"},   {"node.name", "web 1\u200b", "U+200B"},
      {"gossip.label", "\u00a0blue", "no-break space"},     {"node.tags", "version=\u2018v2\u2019", "curly quote"},
      {"node.tags", "version\u00a0= v2", "no-break space"}, {"gossip.join", "a,\u00a0b", "no-break space"}};
  for (const auto& row : rows) {
    Words words = {row.said};
    CHECK_MESSAGE(tidy_words(*find_setting(row.key), words).find(row.cause) != std::string::npos, row.said);
  }
}

TEST_CASE("a list is one, however its words are kept apart") {
  for (const char* text : {"a,b:7000", "a, b:7000,", "a b:7000", "a;b:7000", "a\r\nb:7000\r\n", "\"a\",\"b:7000\"",
                           "\"a,b:7000\"", "[\"a\", \"b:7000\"]", "['a', 'b:7000']"}) {
    CAPTURE(text);
    CHECK(tidied("gossip.join", {text}) == Words{"a", "b:7000"});
    Words words;
    CHECK(words_from_text(*find_setting("gossip.join"), text, words).empty());
    CHECK(words == Words{"a", "b:7000"});
  }
  CHECK(tidied("gossip.join", {"[::1]:7946,[::2]"}) == Words{"[::1]:7946", "[::2]"});
  CHECK(tidied("haproxy.socket", {"/a.sock, ipv4@127.0.0.1:9"}) == Words{"/a.sock", "ipv4@127.0.0.1:9"});
  CHECK(tidied("haproxy.socket", {"/srv/a, b/c d.sock"}) == Words{"/srv/a", "b/c d.sock"});
  CHECK(tidied("haproxy.socket", {"/srv/a, b.sock level admin"}) == Words{"/srv/a, b.sock level admin"});
  Words hole = {"a,,b"};
  CHECK(tidy_words(*find_setting("gossip.join"), hole).find("empty element") != std::string::npos);
}

TEST_CASE("tags lose what stands around their names and values") {
  CHECK(tidied("node.tags", {"zone = \"a b\"", "rack=", "odd"}) == Words{"zone=a b", "rack=", "odd"});
  Words words;
  CHECK(words_from_text(*find_setting("node.tags"), "\"zone=a, rack = b=c\"", words).empty());
  CHECK(words == Words{"zone=a", "rack=b=c"});
}

TEST_CASE("a command is a JSON array, in quotation marks or not, and its words stay as they are") {
  for (const char* text :
       {R"(["./s"," a "])", R"('["./s"," a "]')", R"("[\"./s\",\" a \"]")", " [\"./s\",\n\" a \"]\r\n"}) {
    CAPTURE(text);
    Words words;
    CHECK(words_from_text(*find_setting("worker.command"), text, words).empty());
    CHECK(words == Words{"./s", " a "});
  }
  CHECK(tidied("worker.command", {"./s", " \"a\" "}) == Words{"./s", " \"a\" "});
}

TEST_CASE("whole numbers of spreadsheets and templates") {
  for (const char* text : {"100", "+100", "100.0", "100.00", "1e2", "1E+02", "1_00", " 100\n", "'100'"}) {
    CAPTURE(text);
    CHECK(whole_number(text) == "100");
  }
  CHECK(whole_number("-1") == "-1");
  for (const char* text : {"", "1.5", "10,000", "10.000", "1 000", "0x10", "inf", "nan", "1e99", "1e999", "-", "ten"}) {
    CAPTURE(text);
    CHECK_FALSE(whole_number(text).has_value());
  }
}

TEST_CASE("to tidy twice is to tidy once, whatever the words") {
  Rng rng(0x7d);
  constexpr std::string_view kPieces[] = {" ",
                                          "\n",
                                          "\"",
                                          "'",
                                          ",",
                                          ";",
                                          "[",
                                          "]",
                                          "=",
                                          "/",
                                          "a",
                                          "1",
                                          "30",
                                          "s",
                                          ".",
                                          "0",
                                          "e",
                                          "#",
                                          "off",
                                          "YES",
                                          "\xc2\xa0",
                                          "\xe2\x80\x9c",
                                          "\xe2\x80\x9d",
                                          ":",
                                          "@",
                                          "%"};
  for (int round = 0; round < 20'000; ++round) {
    const Setting& setting = settings()[rng.below(std::uint64_t{settings().size()})];
    std::string text;
    for (std::uint64_t n = rng.below(std::uint64_t{7}); n > 0; --n)
      text += kPieces[rng.below(std::uint64_t{std::size(kPieces)})];
    Words once = {text};
    if (!tidy_words(setting, once).empty()) continue;
    Words twice = once;
    CAPTURE(setting.key);
    CAPTURE(text);
    CHECK(tidy_words(setting, twice).empty());
    CHECK(twice == once);
  }
}

}  // namespace words_test
