#include <doctest/doctest.h>

#include <array>
#include <string>
#include <variant>

#include "answers.h"
#include "cli/command.h"
#include "cli/command_line.h"
#include "cli/command_list.h"
#include "cli/flag_values.h"
#include "cli/help.h"

namespace shoal::cli::command_test {
namespace {

struct Options {
  std::string name;
  bool force = false;
  Duration timeout = 3s;
};

constexpr std::array kFlags = {
    switch_flag<&Options::force>("--force"),
    switch_flag<&Options::force>("-f"),
    value_flag<&Options::timeout, read_up_to_a_minute>("--timeout"),
};
constexpr Command kNameless{.name = "", .scope = Scope::kRole};
constexpr Command kDrop{
    .name = "cache drop",
    .scope = Scope::kCluster,
    .overview = "  shoal cache  Manage the cache.\n",
    .help = "Usage: shoal cache\n",
    .completion = {"manage the cache", Completion::Offer::kMembers, "--timeout"},
    .usage = "shoal cache drop NAME",
    .flags = kFlags,
    .operands = {1, 1, first_operand<&Options::name>},
};
constexpr Command kShow{.name = "cache show", .scope = Scope::kThisHost, .usage = "shoal cache show"};
constexpr Command kHidden{.name = "__hidden"};
constexpr std::array kTable = {&kNameless, &kDrop, &kShow, &kHidden};

Options options_of(const Lines& arguments) {
  auto parsed = parse_command_line(kTable, arguments);
  return options_in<Options>(std::get<Invocation>(parsed).options);
}

std::string error_of(const Lines& arguments) {
  const auto parsed = parse_command_line(kTable, arguments);
  const auto* const error = std::get_if<UsageError>(&parsed);
  return error == nullptr ? "" : error->message;
}

}  // namespace

TEST_CASE("flags and operands fill the command's own options, and the other fields keep their defaults") {
  const Options plain = options_of({"cache", "drop", "a"});
  CHECK((plain.name == "a" && !plain.force && plain.timeout == 3s));
  const Options all = options_of({"cache", "drop", "-f", "--timeout=2s", "--", "-b"});
  CHECK((all.name == "-b" && all.force && all.timeout == 2s));
}

TEST_CASE("the errors of a command come from its declaration") {
  CHECK(error_of({"rollback"}).ends_with("`shoal deploy BACKEND --rollback`?"));
  CHECK(error_of({"cach"}) == "there is no command \"cach\"; did you mean cache?");
  CHECK(error_of({"cache"}) == "shoal cache needs one of drop, show");
  CHECK(error_of({"cache", "drop"}) == "an argument is missing; write shoal cache drop NAME");
  CHECK(error_of({"cache", "drop", "--forse"}) == "there is no flag --forse; did you mean --force?");
  CHECK(error_of({"cache", "drop", "--force=1"}) == "--force takes no value");
  CHECK(error_of({"cache", "drop", "--timeout", "2m"}) == "--timeout \"2m\": write 1ms to 1m, as in 500ms or 2s");
  CHECK(error_of({"cache", "drop", "a", "--join", "b"}).empty());
  CHECK(error_of({"cache", "show", "--join", "b"}) == "--join does not apply to shoal cache");
}

TEST_CASE("a hidden command is never suggested, and the nameless one cannot be named") {
  CHECK(error_of({"__hidden"}).empty());
  CHECK(error_of({"_hidden"}) == "there is no command \"_hidden\"");
  CHECK(error_of({""}) == "there is no command \"\"");
}

TEST_CASE("the help and the completions come from the table") {
  CHECK(has(help_text(kTable, ""), "Settings and help:\n  shoal cache  Manage the cache.\n  shoal help COMMAND "));
  CHECK(help_text(kTable, "cache").starts_with("Usage: shoal cache\nGeneral flags:"));
  CHECK(has(help_text(kTable, "cache"), "On a host without shoal, --join"));
  CHECK(command_list_json(kTable) == R"([{"name":"cache","summary":"manage the cache","operands":"members",)"
                                     R"("subcommands":["drop","show"],"flags":["--force","--join"]}])"
                                     "\n");
}

}  // namespace shoal::cli::command_test
