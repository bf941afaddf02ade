#include "config/limits.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>

#include "base/rng.h"
#include "config/load.h"

namespace shoal::config::limits_test {
namespace {

/// Returns `pattern` repeated `count` times. The first @ in the pattern is replaced by the index of the repetition.
std::string numbered(const std::string& pattern, std::size_t count) {
  const std::size_t mark = pattern.find('@');
  std::string out;
  for (std::size_t i = 0; i < count; ++i) {
    out += mark == std::string::npos ? pattern : std::string(pattern).replace(mark, 1, std::to_string(i));
  }
  return out;
}

std::string errors_in_file(const std::string& text) {
  Sources sources;
  sources.file_name = "f";
  sources.file_text = text;
  sources.role_needed = false;
  std::string out;
  for (const Problem& error : load(sources).errors) out += error.text + "\n";
  return out;
}

TEST_CASE("each limit of the settings admits its last value and refuses the next") {
  struct Case {
    std::string head, pattern, tail;
    std::size_t most;
    std::string error;
  };
  const std::vector<Case> cases = {
      {"a", ".a", " = 1", kKeyPartsMax - 1, "16 dotted parts"},
      {"[a", " . 'a'", "]", kKeyPartsMax - 1, "16 dotted parts"},
      {"[[a", ".\"]\"", "]]", kKeyPartsMax - 1, "16 dotted parts"},
      {"a = ", "[\n", "", kNestingMax, "16 deep"},
      {"a = ", "{ a = ", "", kNestingMax, "16 deep"},
      {"a = [''", ",''", "]", kFileItemsMax - 2, "50000 keys"},
      {"[node.tags]\n", "t@ = ''\n", "", kNodeTagsMax, "at most 256"},
      {"", "[haproxy.backend.b@]\nmembers = []\n", "", kBackendTablesMax, "at most 4096"},
      {"worker.command = [", "'a',", "]", kListEntriesMax, "at most 10000"},
      {"task.drain_on = '", "QUIT ", "'", kListEntriesMax, "at most 10000"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.pattern);
    CHECK(errors_in_file(one.head + numbered(one.pattern, one.most) + one.tail).find(one.error) == std::string::npos);
    const std::string errors = errors_in_file(one.head + numbered(one.pattern, one.most + 1) + one.tail);
    CHECK(errors.find(one.error) != std::string::npos);
    CHECK(errors.size() < 1000);
  }
}

TEST_CASE("strings and comments neither count towards a limit nor hide what follows them") {
  const std::array<std::string, 4> quotes = {"\"", "'", R"(""")", "'''"};
  const std::array<std::string, 9> pieces = {"\"", "'", "\\", "\\\\", "#", "\n", "x", "]", numbered(".[{", 20)};
  Rng rng(25);
  int valid = 0;
  for (int round = 0; round < 1000; ++round) {
    const std::string& quote = quotes[rng.below(quotes.size())];
    std::string text = "a = [" + quote;
    for (auto left = rng.below(pieces.size()); left > 0; --left) text += pieces[rng.below(pieces.size())];
    text += quote;
    // Skip random texts that are not valid TOML. Validity is checked on a copy in which '.', '[' and '{' are replaced
    // by 'x', so that the copy cannot be rejected for too many key parts or too deep nesting.
    std::string twin = text;
    std::replace_if(
        twin.begin() + 5, twin.end(), [](char c) { return c == '.' || c == '[' || c == '{'; }, 'x');
    const auto parses = [](const std::string& file) { return errors_in_file(file).starts_with("f:1: a: there is no"); };
    if (!parses(twin + ", {b = 1}]") || parses(twin)) continue;
    ++valid;
    CAPTURE(text);
    CHECK(parses(text + ", {b = 1}] # " + pieces.back()));
    CHECK(errors_in_file(text + ", {b" + numbered(".b", kKeyPartsMax) + " = 1}]").find("dotted") != std::string::npos);
  }
  CHECK(valid > 300);
}

TEST_CASE("a flood of mistakes gives a bounded report") {
  for (const char* pattern : {"k@ = 1\n", "haproxy.backend.b.k@ = 1\n", "haproxy.backend.b@.members = 'x'\n"}) {
    const std::string errors = errors_in_file(numbered(pattern, 1000));
    CHECK(static_cast<std::size_t>(std::count(errors.begin(), errors.end(), '\n')) == kProblemsMax + 1);
    CHECK(errors.ends_with("correct these first\n"));
  }
}

TEST_CASE("a message about a long list has its first entries, the count, the limit and the bad entry") {
  const std::string routes = numbered("'h@.example.com b',", 9000);
  const std::string too_many =
      errors_in_file("proxy.routes = [" + routes + numbered("'g@.example.com b',", 1003) + "]");
  CHECK(too_many.starts_with(R"(f:1: proxy.routes = ["h0.example.com b", "h1.example.com b", )"));
  CHECK(too_many.ends_with(", and 9993 more]: has 10003 entries; at most 10000 are allowed, so remove 3\n"));
  const std::string one_bad = errors_in_file("proxy.routes = [" + routes + "'no-backend', 'z.example.com b']");
  CHECK(one_bad.find(R"(more]: "no-backend" is not a route and a backend; write)") != std::string::npos);
}

TEST_CASE("no setting repeats a huge value") {
  for (const Setting& setting : settings()) {
    for (const std::string& value : {"'" + std::string(5000, 'x') + "'", "[" + numbered("'?@',", 1000) + "]"}) {
      CAPTURE(setting.key);
      CHECK(errors_in_file(key_of(setting, "web") + " = " + value).size() < 2000);
    }
  }
}

TEST_CASE("CloudWatch's settings take what CloudWatch can use") {
  for (const char* good :
       {"namespace = 'My App/prod_1.#:-'", "interval = '1s'", "interval = '20s'", "interval = '1m'"}) {
    CHECK(errors_in_file(std::string("metrics.cloudwatch_") + good).empty());
  }
  for (const char* bad : {"namespace = 'AWS/ECS'", "namespace = 'a$b'", "namespace = ':a'", "interval = '7s'",
                          "interval = '1500ms'", "interval = '0s'", "interval = '5m'"}) {
    CHECK(errors_in_file(std::string("metrics.cloudwatch_") + bad).starts_with("f:1: metrics.cloudwatch_"));
  }
  CHECK_FALSE(errors_in_file("metrics.cloudwatch_namespace = '" + std::string(256, 'a') + "'").empty());
}

TEST_CASE("a long text is abridged between characters") {
  const std::string euro = "\xe2\x82\xac";
  CHECK(abridged(numbered(euro, 1000)) == numbered(euro, 54) + " ... " + numbered(euro, 53));
}

}  // namespace
}  // namespace shoal::config::limits_test
