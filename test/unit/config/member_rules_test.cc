#include "config/member_rules.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/rng.h"
#include "config/load.h"

namespace member_rules_test {

using namespace shoal;
using namespace shoal::config;

namespace {

Loaded load_file(const std::string& text) {
  Sources sources;
  sources.file_name = "shoal.toml";
  sources.file_text = text;
  sources.role = Role::kSidecar;
  sources.random_hex = "0abcd";
  return load(sources);
}

/// Loads the settings in `text`, which must configure exactly one backend, and returns that backend's `members` rules.
PoolMembers rules_of(const std::string& text) {
  const Loaded loaded = load_file(text);
  for (const Problem& error : loaded.errors) FAIL_CHECK(error.text);
  REQUIRE(loaded.config.haproxy.by_backend.size() == 1);
  return loaded.config.haproxy.by_backend.begin()->second.members.value();
}

/// Sets a backend's `members` to `value` and returns the resulting error message, or the warning if there is no error.
std::string fault(const std::string& value, const std::string& before = "") {
  const Loaded loaded = load_file(before + "[haproxy.backend.admin]\nmembers = " + value + "\n");
  const std::vector<Problem>& problems = loaded.errors.empty() ? loaded.warnings : loaded.errors;
  REQUIRE(problems.size() == 1);
  return problems[0].text;
}

}  // namespace

TEST_CASE("a backend's members are named by address range, by address, and by tag") {
  for (const std::string section : {"haproxy.backend", "haproxy.pool"}) {
    CAPTURE(section);
    const PoolMembers rules =
        rules_of("[" + section + ".'a.b']\nmembers = ['10.1.0.0/16', 'fd00::/8', '10.2.0.7', 'tag team=web']\n");
    CHECK(load_file("[" + section + ".'a.b']\nmembers = '10.2.0.7'\n").config.haproxy.by_backend.contains("a.b"));
    REQUIRE(rules.ranges.size() == 3);
    CHECK(rules.ranges[0].contains(IpAddress::v4(10, 1, 255, 1)));
    CHECK_FALSE(rules.ranges[0].contains(IpAddress::v4(10, 2, 0, 1)));
    CHECK(rules.ranges[1].contains(*IpAddress::parse("fd12::1")));
    CHECK(rules.ranges[2].contains(IpAddress::v4(10, 2, 0, 7)));
    CHECK_FALSE(rules.ranges[2].contains(IpAddress::v4(10, 2, 0, 8)));
    REQUIRE(rules.tags.size() == 1);
    CHECK(rules.tags[0].name == "team");
    CHECK(rules.tags[0].value == "web");
    CHECK(rules.text == "10.1.0.0/16, fd00::/8, 10.2.0.7, tag team=web");
  }
}

TEST_CASE("members stand beside server options, each in its own place") {
  const Loaded loaded = load_file(
      "[haproxy.backend.web]\nserver_options = 'check'\nmembers = ['10.1.0.0/16']\n"
      "[haproxy.backend.api]\nserver_options = 'check maxconn 9'\n"
      "[haproxy]\nverify = 'check'\n");
  CHECK(loaded.errors.empty());
  const auto& tables = loaded.config.haproxy.by_backend;
  CHECK((tables.at("web").server_options && tables.at("web").members));
  CHECK((tables.at("api").server_options && !tables.at("api").members));
}

TEST_CASE("rules are understood as people write and paste them") {
  for (const char* value : {"'10.1.0.0/16, tag team=web'", "['10.1.0.0/16 ', ' tag  team = web ']",
                            "['\"10.1.0.0/16\"', 'Tag team=\"web\"']", "['10.1.0.0/16', 'tag\tteam=web',]",
                            "'10.1.0.0/16\ntag team=web'"}) {
    CAPTURE(value);
    std::string text = value;
    if (text.find('\n') != std::string::npos) text.insert(0, "''").append("''");
    const PoolMembers rules = rules_of("[haproxy.backend.admin]\nmembers = " + text + "\n");
    CHECK(rules.ranges.size() == 1);
    REQUIRE(rules.tags.size() == 1);
    CHECK(rules.tags[0].name + "=" + rules.tags[0].value == "team=web");
  }
  CHECK(rules_of("[haproxy.backend.admin]\nmembers = '10.1.0.0/16 10.2.0.0/16'\n").ranges.size() == 2);
  const PoolMembers spaced = rules_of("[haproxy.backend.admin]\nmembers = ['tag team=web and api']\n");
  CHECK(spaced.tags[0].value == "web and api");
}

TEST_CASE("a bad rule is refused with the setting, the value and what to write") {
  struct Row {
    const char* value;
    const char* what;
  };
  for (const Row& row : {Row{"['10.1.0.0/33']", "\"10.1.0.0/33\" is neither an address range nor a tag; write"},
                         Row{"['web-1']", "\"web-1\" is neither"}, Row{"['team=web']", "\"team=web\" is neither"},
                         Row{"['tag team']", "\"tag team\" names no tag with a value; write tag team=web"},
                         Row{"['tag team=']", "names no tag with a value"}, Row{"['tag =web']", "names no tag"},
                         Row{"['tag team=web|api']", "write one rule for each value"},
                         Row{"['tag team=web.*']", "write one rule for each value"},
                         Row{"['tag team=^web$']", "write one rule for each value"},
                         Row{"['tag team=a\\u0007']", "names"}, Row{"3", "expected a string or a list of strings"},
                         Row{"[]", "is empty, so no task can join; remove the setting to allow any member"}}) {
    CAPTURE(row.value);
    if (std::string_view(row.value).find("\\u") != std::string_view::npos) {
      CHECK(fault("[\"tag team=a\\u0007\"]").find("has a control character in it") != std::string::npos);
      continue;
    }
    const std::string said = fault(row.value);
    CAPTURE(said);
    CHECK(said.find("shoal.toml:2: haproxy.backend.admin.members = ") == 0);
    CHECK(said.find(row.what) != std::string::npos);
  }
  CHECK(fault("['tag team=" + std::string(256, 'x') + "']").find("longer than 255 bytes") != std::string::npos);
  std::string many;
  for (int i = 0; i < 65; ++i) many += "'10.0.0." + std::to_string(i) + "', ";
  CHECK(fault("[" + many + "]").find("has 65 entries; at most 64 are allowed") != std::string::npos);
  CHECK(load_file("[haproxy.backend.admin]\nmember = []\n").errors[0].text ==
        "shoal.toml:2: haproxy.backend.\"admin\".member: there is no such setting; did you mean members?");
}

TEST_CASE("a tag's rule needs gossip, and all lists together name 256 tags at the most") {
  const std::string alone = "[etcd]\nendpoints = ['http://a:2379']\n[gossip]\nenabled = false\n";
  CHECK(fault("['10.0.0.1', 'tag team=web']", alone).find("gossip.enabled is false; write addresses") !=
        std::string::npos);
  CHECK(load_file(alone + "[haproxy.backend.admin]\nmembers = ['10.0.0.1']\n").errors.empty());
  const auto errors_with = [](int tags) {
    std::string text;
    for (int i = 0; i < tags; ++i) {
      if (i % 50 == 0)
        text += std::string(i == 0 ? "" : "'tag same=1']\n") + "[haproxy.backend.b" + std::to_string(i / 50) +
                "]\nmembers = [";
      text += "'tag team=" + std::to_string(i) + "', ";
    }
    return load_file(text + "]\n").errors.size();
  };
  CHECK(errors_with(255) == 0);  // The 256th tag is same=1, which appears in several lists but counts once.
  CHECK(errors_with(256) == 1);
}

TEST_CASE("whatever stands in a list is refused in words, or read as it can be written again") {
  constexpr std::string_view kPieces[] = {"tag ", "tag", "=",  "team", "web", "10.1.0.0", "/",    "16", "fd00::", " ",
                                          "\t",   "*",   "\"", "'",    "::",  "ffff:",    "\x01", "ü",  "7",      "."};
  Rng rng(0x7a65);
  int good = 0;
  constexpr int kRounds = 20'000;
  for (int round = 0; round < kRounds; ++round) {
    std::string text;
    for (std::uint64_t pieces = 1 + rng.below(std::uint64_t{6}); pieces > 0; --pieces)
      text += kPieces[rng.below(std::uint64_t{std::size(kPieces)})];
    CAPTURE(text);
    PoolMembers once;
    const std::string wrong = read_member_rules({text}, once);
    if (!wrong.empty()) {
      CHECK(wrong.find(' ') != std::string::npos);
      continue;
    }
    ++good;
    REQUIRE(once.ranges.size() + once.tags.size() == 1);
    if (once.tags.empty()) continue;
    CHECK_FALSE(once.tags[0].name.empty());
    CHECK_FALSE(once.tags[0].value.empty());
    PoolMembers again;
    CHECK(read_member_rules({"tag " + once.tags[0].name + "=" + once.tags[0].value}, again).empty());
    REQUIRE(again.tags.size() == 1);
    CHECK(again.tags[0].name == once.tags[0].name);
  }
  CHECK(good > kRounds / 200);
  CHECK(good < kRounds / 2);
}

}  // namespace member_rules_test
