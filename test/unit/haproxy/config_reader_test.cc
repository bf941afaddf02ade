#include "haproxy/config/config_reader.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>

#include "base/rng.h"

namespace config_reader_test {

using namespace shoal;
using namespace shoal::haproxy;
using Words = std::vector<std::string>;

const ConfigEnvironment usual_environment{"2.6.12-1+deb12u4", {"A=a", "EMPTY=", "LIST=x  y", "no equals sign"}};

Configuration read(const std::string& text, const ConfigEnvironment& environment = usual_environment) {
  return Configuration::read(std::array{ConfigFile{"f.cfg", text}}, environment);
}

/// Returns the lines of all sections, each ending in ";". A line ends in "?;" instead if it depends on an `.if`
/// condition or a variable whose value the parser had to guess.
std::string lines_of(const Configuration& config) {
  std::string out;
  for (const ConfigSection& section : config.sections()) {
    for (const ConfigLine& line : section.lines) out += line.text() + (line.is_certain ? ";" : "?;");
  }
  return out;
}

Words words_of(const std::string& line) { return read("backend b\n" + line + "\n").sections().at(0).lines.at(0).words; }

/// Returns "yes;" or "no;" depending on how `.if CONDITION` evaluates, or "yes?;" or "no?;" if the parser had to guess.
std::string branch_of(const std::string& condition, const ConfigEnvironment& environment = usual_environment) {
  return lines_of(read("global\n.if " + condition + "\nyes\n.else\nno\n.endif\n", environment));
}

TEST_CASE("a line is split as HAProxy splits it") {
  const std::vector<std::pair<std::string, Words>> cases = {
      {" \ta  b\t# c", {"a", "b"}},
      {"a b\r", {"a", "b"}},
      {R"(a\ b\#c#d)", {"a b#c"}},
      {R"(a "b # 'c'" 'd "e" \t $A')", {"a", "b # 'c'", R"(d "e" \t $A)"}},
      {R"(a\t\n\r\\\'\" \x41\x4 \1 \$ "\$A" \)", {"a\t\n\r\\'\"", R"(A\x4)", R"(\1)", R"(\$)", "$A", "\\"}},
      {R"(k $A "$A.b" "${A}b" "${NONE-c d}" "x${EMPTY-c}")", {"k", "$A", "a.b", "ab", "c d", "x"}},
      {R"(k "${LIST[*]}" "$LIST" "${NONE[*]-p q}")", {"k", "x", "y", "x  y", "p", "q"}},
      {R"(k "${.FILE}" "${.LINE}" "${.SECTION}")", {"k", "f.cfg", "2", "b"}},
      {R"(k "$NONE" lost)", {"k"}},
      {R"(k "" lost)", {"k"}},
      {R"(k "open)", {"k", "open"}},
  };
  for (const auto& [line, words] : cases) {
    const std::string shown(line);  // CAPTURE uses a lambda, and clang 14 cannot capture a structured binding.
    CAPTURE(shown);
    CHECK(words_of(line) == words);
  }
}

TEST_CASE("a list without words ends the line in older versions") {
  const std::string text = "global\nk \"${NONE[*]}\" a \"${EMPTY[*]}\" b\n";
  CHECK(lines_of(read(text, {"2.6.12", {"EMPTY="}})) == "k;");
  CHECK(lines_of(read(text, {"3.2.1", {"EMPTY="}})) == "k a;");
  CHECK(lines_of(read(text, {"3.3.0", {"EMPTY="}})) == "k a b;");
}

TEST_CASE("conditions") {
  for (const char* condition : {"1",
                                "0x1",
                                "!0",
                                "!!7",
                                "defined(EMPTY)",
                                "streq(\"$A\",a)",
                                "strneq(a,b)",
                                "strstr(abc,bc)",
                                "1 || 0 && 0",
                                "!(0||0)",
                                "( 1 ) && ( 0 || 1 )",
                                "version_atleast(2.6.12)",
                                "version_atleast(2.6-dev9)",
                                "version_before(2.6.13)",
                                "version_before(2.7-rc1)",
                                "version_before(2.6.12-2)",
                                "1 || feature(QUIC)",
                                R"('streq("a,b",a"," b)' || 1)",
                                R"('streq(a\ b,"a b")')",
                                "streq(\"$NONE\",)"}) {
    CAPTURE(condition);
    CHECK(branch_of(condition) == "yes;");
  }
  for (const char* condition : {"", "0", "\"$NONE\"", "defined(NONE)", "(1 || 0) && 0", "version_atleast(2.10)",
                                "0 && feature(LUA)", "defined(HAPROXY_BRANCH)", "defined(HAPROXY_TCP_LOG_FMT)"}) {
    CAPTURE(condition);
    CHECK(branch_of(condition) == "no;");
  }
  CHECK(branch_of("streq(\"$HAPROXY_BRANCH\",3.1) && defined(HAPROXY_TCP_LOG_FMT)", {"3.1-dev4", {}}) == "yes;");
}

TEST_CASE("what cannot be decided is guessed, and marked") {
  for (const char* condition : {"feature(OPENSSL)", "enabled(EPOLL)", "ssllib_name_startswith(Open)",
                                "openssl_version_atleast(1.1.1)", "!defined(HAPROXY_MWORKER)"}) {
    CAPTURE(condition);
    CHECK(branch_of(condition) == "yes?;");
  }
  for (const std::string& condition :
       Words{"feature(KQUEUE)", "next_year(x)", "(1", "1 1", "&&", std::string(999, '(')}) {
    CAPTURE(condition);
    CHECK(branch_of(condition) == "no?;");
  }
  const ConfigEnvironment unknown{.version = "", .variables = {"A=a"}, .is_known = false};
  CHECK(branch_of("version_atleast(3.0)", unknown) == "yes?;");
  CHECK(branch_of("\"$X\"", unknown) == "no?;");
  CHECK(lines_of(read("global\nk \"$A\"\nk \"$X\" z\nk \"${X-d}\"\n", unknown)) == "k a;k $X z?;k d?;");

  const Configuration config = read("backend a\n.if !feature(LUA)\nretries 1\n.endif\nbackend b\n");
  CHECK(!config.backend("a")->is_certain);
  CHECK(config.backend("b")->is_certain);
  CHECK(config.unresolved() == Words{"f.cfg:2"});
}

TEST_CASE("the file changes the environment") {
  const auto last_line = [](const std::string& text, const ConfigEnvironment& environment = usual_environment) {
    const Configuration config = read("global\n" + text + "\nk \"${A-none}\" \"${B-none}\"\n", environment);
    const ConfigLine& line = config.sections().back().lines.back();
    return line.text(1) + (line.is_certain ? "" : "?");
  };
  CHECK(last_line("setenv A \"x$A\"\nsetenv B b") == "xa b");
  CHECK(last_line("presetenv A x\npresetenv B b") == "a b");
  CHECK(last_line("setenv B b\nunsetenv A B") == "none none");
  CHECK(last_line("setenv B b\nresetenv B") == "none b");
  CHECK(last_line("localpeer p\nsetenv B \"$HAPROXY_LOCALPEER\"") == "a p");
  CHECK(last_line("backend b\nsetenv A x") == "a none");
  CHECK(last_line(".if !feature(LUA)\nsetenv A x\n.endif") == "a none?");
  CHECK(last_line("presetenv A x\nsetenv B b", {.version = "", .variables = {}, .is_known = false}) == "x b?");
  for (const auto& [version, result] : {std::pair{"3.0.1", "xa none"}, std::pair{"3.1.0", "xxa none"}}) {
    CHECK(last_line("setenv A \"x$A\"", {.version = version, .variables = {"A=a"}, .has_master = false}) == result);
  }
  // Variables obtained from HAProxy's `show env` already include the effect of the file's `setenv` lines.
  const ConfigEnvironment after{
      .version = "", .variables = {"A=xa", "B=b"}, .is_known = true, .is_after_parsing = true};
  CHECK(last_line("presetenv A y\nsetenv B b", after) == "xa b");
  CHECK(last_line("setenv A \"x$A\"", after).ends_with("?"));
}

TEST_CASE("sections inherit from defaults") {
  const Configuration config = read(R"(global
  maxconn 1
  busy-polling
defaults base
  retries 1
  option redispatch
  default-server ssl
defaults named from base
  retries 2
defaults from base
  retries 3
backend implicit
  no option redispatch
listen explicit from named
  default-server check
defaults
frontend f
peers p
  default-server port 1
global
  maxconn 2
  no busy-polling
)");
  const ConfigSection& implicit = *config.backend("implicit");
  const ConfigSection& named = *config.backend("explicit");
  CHECK(config.find(implicit, "retries")->word(1) == "3");
  CHECK(config.find(implicit, "option redispatch") == nullptr);
  CHECK(config.find(named, "retries")->word(1) == "2");
  CHECK(config.location(*config.find(named, "option redispatch")) == "f.cfg:6");
  CHECK(config.find(named, "option redis") == nullptr);
  const std::vector<const ConfigLine*> lines = config.find_all(named, "default-server");
  REQUIRE(lines.size() == 2);
  CHECK(lines[0]->text(1) + lines[1]->text(1) == "sslcheck");
  CHECK(config.find(config.sections().at(7), "retries") == nullptr);
  CHECK(config.backend("f") == nullptr);
  CHECK(config.find_global("maxconn")->word(1) == "2");
  CHECK(config.find_global("busy-polling") == nullptr);
  CHECK(config.find_global("daemon") == nullptr);
}

TEST_CASE("a later value of the same setting replaces a line") {
  const auto applies = [](const std::string& keyword, const std::string& later) {
    const std::array files = {ConfigFile{"f", "defaults\n" + keyword + "\nlisten own\n" + later + "\n"}};
    const Configuration config = Configuration::read(files, {});
    return config.find(*config.backend("own"), keyword) != nullptr;
  };
  for (const char* later : {"option http-keep-alive", "option http-server-close", "no option httpclose",
                            "option http-server-close\nno option http-server-close"})
    CHECK_FALSE(applies("option httpclose", later));
  for (const char* later : {"no option http-keep-alive", "no option http-server-close", "option httpchk",
                            "option http-keep-alive\noption httpclose"})
    CHECK(applies("option httpclose", later));
  CHECK_FALSE(applies("option http-server-close", "option http-keep-alive"));
  CHECK_FALSE(applies("option external-check", "option httpchk"));
  CHECK_FALSE(applies("option httpchk", "option tcp-check"));
  CHECK_FALSE(applies("disabled", "enabled"));
  CHECK_FALSE(applies("hash-type consistent", "hash-type map-based"));
  CHECK(applies("hash-type consistent", "hash-type consistent djb2"));
  for (const char* later : {"option redispatch", "option redispatch 0", "no option redispatch"})
    CHECK_FALSE(applies("option redispatch 1", later));
}

TEST_CASE("a section and an open .if end with their file, and defaults do not") {
  const std::array files = {ConfigFile{"1", "defaults\n retries 1\n.if 0"}, ConfigFile{"2", " retries 2\nbackend b"}};
  const Configuration config = Configuration::read(files, {});
  CHECK(config.location(*config.find(*config.backend("b"), "retries")) == "1:2");
}

TEST_CASE("secrets are not kept") {
  const std::string text =
      "global\nsetenv K hush\nuserlist u\nuser me insecure-password hush\nlisten l\nstats auth me:hush\n"
      "dynamic-cookie-key \"$K\"\n";
  CHECK(lines_of(read(text)) == "setenv K ***;user me *** ***;stats auth ***;dynamic-cookie-key ***;");
}

TEST_CASE("large and hostile files are read within limits") {
  std::string many = "defaults d0\n", doubling = "global\n", deep;
  for (int i = 0; i < 10'000; ++i) {
    const std::string number = std::to_string(i), next = std::to_string(i + 1);
    many.append("defaults d").append(next).append(" from d").append(number).append("\nbackend b").append(number) +=
        '\n';
    doubling += "setenv A \"$A$A\"\n";
    deep += ".if 1\n";
  }
  const Configuration config = read(many);
  for (int i = 0; i < 10'000; ++i) REQUIRE(config.find(*config.backend("b" + std::to_string(i)), "mode") == nullptr);
  CHECK(config.unresolved().size() == 8);
  CHECK(!read(doubling).unresolved().empty());
  CHECK(read(deep + "backend b\n").backend("b") != nullptr);
}

/// Returns `word` in haproxy.cfg syntax, with a randomly chosen kind of quoting or escaping for each character.
std::string written(const std::string& word, Rng& rng) {
  constexpr std::string_view kHex = "0123456789abcdef";
  std::string out;
  for (const char c : word) {
    const auto byte = static_cast<unsigned char>(c);
    const std::uint64_t way = c == '\n' || c == '\r' ? 0 : rng.below(4);
    const bool is_special = std::string_view("\\\"'#$ ").find(c) != std::string_view::npos;
    if (way == 1 && c != '\'') {
      out += {'\'', c, '\''};
    } else if (way == 2) {
      out += is_special ? std::string{'"', '\\', c, '"'} : std::string{'"', c, '"'};
    } else if (way == 3 && byte > ' ' && !is_special) {
      out += c;
    } else {
      out += {'\\', 'x', kHex[byte / 16], kHex[byte % 16]};
    }
  }
  return out;
}

TEST_CASE("property: any words are read back, however they are quoted") {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    Rng rng(seed);
    Words words = {"keyword"};
    words.resize(1 + rng.below(8));
    std::string line;
    for (std::string& word : words) {
      while (word.empty() || (word != "keyword" && rng.below(6) != 0)) word += static_cast<char>(1 + rng.below(255));
      line += written(word, rng) + (rng.below(2) == 0 ? " " : " \t ");
    }
    REQUIRE(words_of(line + (rng.below(2) == 0 ? "# \"" : "\r")) == words);
  }
}

/// Appends random nested `.if` blocks to `text`. Adds to `counted` the lines that are in active branches when
/// feature(X) evaluates to `has_feature`. `counts` is true if the enclosing branch is active.
// NOLINTNEXTLINE(misc-no-recursion)
void add_blocks(Rng& rng, int depth, bool counts, bool has_feature, std::string& text, Words& counted) {
  for (std::uint64_t i = rng.below(3); i < 3; ++i) {
    const std::string line = "line" + std::to_string(text.size());
    text += line + "\n";
    if (counts) counted.push_back(line);
    if (depth == 0) continue;
    bool is_settled = false;
    for (std::uint64_t branch = 0, branches = 1 + rng.below(3); branch < branches; ++branch) {
      constexpr std::array kConditions = {"0", "1", "feature(X)", "!feature(X)", "feature(X) && 0", "feature(X) || 1"};
      const std::array holds = {false, true, has_feature, !has_feature, false, true};
      const std::uint64_t choice = rng.below(kConditions.size());
      const bool is_else = branch == 2;
      text += is_else ? ".else\n" : (branch == 0 ? ".if " : ".elif ") + std::string(kConditions.at(choice)) + "\n";
      const bool is_chosen = !is_settled && (is_else || holds.at(choice));
      add_blocks(rng, depth - 1, counts && is_chosen, has_feature, text, counted);
      is_settled = is_settled || is_chosen;
    }
    text += ".endif\n";
  }
}

TEST_CASE("property: the lines are those of the guess, and a certain one counts whatever the truth is") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    std::array<Words, 2> counted;
    std::string text;
    for (const bool has_feature : {false, true}) {
      Rng rng(seed);
      add_blocks(rng, 3, true, has_feature, text = "global\n", counted.at(has_feature ? 1 : 0));
    }
    const Configuration config = read(text);
    Words all;
    for (const ConfigLine& line : config.sections().at(0).lines) {
      all.push_back(line.text());
      if (line.is_certain) REQUIRE(std::count(counted[0].begin(), counted[0].end(), line.text()) == 1);
    }
    REQUIRE(all == counted[1]);
    if (counted[0] != counted[1]) REQUIRE(!config.sections().at(0).is_certain);
  }
}

}  // namespace config_reader_test
