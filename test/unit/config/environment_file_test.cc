// Tests that an environment file yields the variables that systemd gives a unit.
#include "config/environment_file.h"

#include <doctest/doctest.h>

#include <string>

#include "base/rng.h"

namespace shoal::config::environment_file_test {
namespace {

std::string read(std::string_view text) {
  const EnvironmentFile file = parse_environment_file(text);
  std::string out;
  for (const auto& [name, variable] : file.variables) out += name + "=<" + variable.value + ">";
  for (const EnvironmentFile::Slip& slip : file.slips) out += "!" + std::to_string(slip.line);
  return out;
}

}  // namespace

TEST_CASE("Quotes, backslashes and blanks mean what they mean to systemd") {
  CHECK(read("# a=b\n; c=d\n\n  A = b c \r\nB=\nA2=x # y") == "A=<b c>A2=<x # y>B=<>");
  CHECK(read("A='a\\\n$b' \"c\\$\\n\\\nd\"e\"f\"\n") == "A=<a\\\n$bc$\\nde\"f\">");
  CHECK(read("A=a\\\nb\\ \nB=1\nB=2\n") == "A=<ab >B=<2>");
}

TEST_CASE("A line that systemd ignores or misreads is named") {
  CHECK(read("export A=1\nB\n1C=2\nD=3\n") == "D=<3>!1!2!3");
  CHECK(read("\xef\xbb\xbfX=1\nB=2\n") == "B=<2>!1");
  CHECK(read("A=1\nB=\"2\nC=3") == "A=<1>B=<2\nC=3>!2");
  CHECK(read("A=1\nB=\xe4\n") == "!2");
  CHECK(read(std::string_view("A\0=\0", 4)) == "!1");
}

TEST_CASE("A value that has swallowed an assignment is recognized") {
  for (const char* value : {"true KEY=x", "trueKEY=x", "a\nb", "true key=x"}) CHECK(holds_assignment(value));
  for (const char* value : {"", "Yes please", "version=2,zone=A"}) CHECK_FALSE(holds_assignment(value));
}

TEST_CASE("Any value survives quoting and escaping") {
  constexpr std::string_view kLetters = "=\"' \t#;\\$`a";
  Rng rng(1);
  for (int round = 0; round < 2000; ++round) {
    std::string value;
    std::string bare;
    std::string quoted;
    for (std::uint64_t size = rng.below(12); size > 0; --size) {
      const char c = kLetters[rng.below(kLetters.size())];
      value += c;
      bare += {'\\', c};
      quoted.append(c == '"' || c == '\\' ? "\\" : "") += c;
    }
    REQUIRE(read("A=" + bare + " \n") == "A=<" + value + ">");
    REQUIRE(read("A=\"" + quoted + "\"\r\n") == "A=<" + value + ">");
  }
}

}  // namespace shoal::config::environment_file_test
