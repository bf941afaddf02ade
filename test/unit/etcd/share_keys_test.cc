#include "etcd/share_keys.h"

#include <array>

#include "base/rng.h"
#include "doctest/doctest.h"

namespace shoal::etcd::share_keys_test {

TEST_CASE("no reader of a prefix sees its share keys, and no two prefixes have any in common") {
  CHECK(ShareKeys("/services/backend/").rule("web") == "_shoal:/services/backend/:rule/web");
  const std::array<std::string, 14> prefixes = {"/services/backend/",
                                                "/services/backend",
                                                "/services/backend2",
                                                "/services/",
                                                "/a:",
                                                "/a%3A",
                                                "/a",
                                                "/a:rule/",
                                                "_",
                                                "_shoal/",
                                                "_shoal:",
                                                "shoal/",
                                                "s",
                                                "\xff"};
  for (const std::string& prefix : prefixes) {
    const std::string base = ShareKeys(prefix).base();
    CAPTURE(base);
    CHECK_FALSE(base.starts_with(prefix.substr(0, prefix.find_last_not_of('/') + 1)));
    for (const std::string& other : prefixes) CHECK(ShareKeys(other).base().starts_with(base) == (other == prefix));
  }
  CHECK_FALSE(ShareKeys("/").base().starts_with("/"));
}

TEST_CASE("a sidecar's watch has rules and requests alone") {
  const ShareKeys keys("/p/");
  CHECK(keys.rule().starts_with(keys.watched()));
  CHECK(keys.request().starts_with(keys.watched()));
  CHECK_FALSE(keys.sidecar().starts_with(keys.watched()));
  CHECK_FALSE(keys.answer("q").starts_with(keys.watched()));
}

TEST_CASE("a rule's value is its text on the command line, with or without a version") {
  const auto read = [](std::string_view value, std::string_view backend = "web") {
    share::VersionedRule rule;
    const std::string wrong = read_rule_value(backend, value, rule);
    return wrong.empty() ? rule_value(rule) : "wrong";
  };
  CHECK(read("version=v2 5% @17") == "version=v2 5% @17");
  CHECK(read(" version=v2\t5 \n") == "version=v2 5% @0");
  CHECK(read("@17\n") == "@17");
  CHECK(read("") == "@0");
  for (const char* value : {"version=v2", "version=v2 120%", "a=b 5% @", "a=b 5% @-1", "a=b 5% @1x", "@1 a=b 5%",
                            "a=b 5% @9007199254740991", "a=b 5% @99999999999999999999999"}) {
    CHECK(read(value) == "wrong");
  }
  CHECK(read("a=b 5%", "") == "wrong");
  CHECK(read("a=b 5%", "a/b") == "wrong");
  CHECK(read("a=b 5%", std::string(65, 'a')) == "wrong");
}

TEST_CASE("whatever is taken as a rule's value reads the same once written") {
  const std::array<std::string_view, 12> parts = {"a=b ", "v=@1 ", "5% ", "100 ", "@",    "7",
                                                  " ",    "\n",    "=",   "%",    "\x1b", "move-clients "};
  Rng rng(30);
  int taken = 0;
  for (int round = 0; round < 5000; ++round) {
    std::string value;
    for (std::uint64_t n = rng.below(std::uint64_t{6}); n > 0; --n) value += parts.at(rng.below(parts.size()));
    share::VersionedRule rule;
    share::VersionedRule again;
    if (!read_rule_value("web", value, rule).empty()) continue;
    taken += rule.text.empty() ? 0 : 1;
    REQUIRE(read_rule_value("web", rule_value(rule), again).empty());
    REQUIRE(rule_value(again) == rule_value(rule));
  }
  CHECK(taken > 10);
}

}  // namespace shoal::etcd::share_keys_test
