#include "app/command_table.h"

#include <doctest/doctest.h>

#include "app/commands/event.h"
#include "app/commands/events.h"
#include "app/commands/explain.h"
#include "app/commands/force_leave.h"
#include "app/commands/health.h"
#include "app/commands/help.h"
#include "app/commands/keys.h"
#include "app/commands/members.h"
#include "app/commands/role.h"
#include "app/commands/rollout.h"
#include "app/commands/routes.h"
#include "app/commands/servers.h"
#include "app/commands/share.h"
#include "app/commands/status.h"
#include "app/commands/steer.h"
#include "app/commands/wait.h"
#include "app/commands/weight.h"
#include "base/words.h"
#include "cli/command_line.h"
#include "cli/help.h"
#include "config/text.h"

namespace command_table_test {

using namespace shoal::app;
using namespace shoal::cli;
using namespace shoal::config;
using namespace std::chrono_literals;
using shoal::take_word;

namespace {

std::variant<Invocation, UsageError> parse(const std::vector<std::string>& arguments) {
  return parse_command_line(command_table(), arguments);
}

Invocation good(const std::vector<std::string>& arguments) {
  const auto parsed = parse(arguments);
  if (const auto* error = std::get_if<UsageError>(&parsed)) FAIL(error->message);
  SHOAL_ASSERT(std::holds_alternative<Invocation>(parsed));
  return *std::get_if<Invocation>(&parsed);
}

/// Returns the options of the command that the arguments name.
template <typename Options>
Options options(const std::vector<std::string>& arguments) {
  Invocation invocation = good(arguments);
  return options_in<Options>(invocation.options);
}

bool has(const std::string& text, std::string_view part) { return text.find(part) != std::string::npos; }

UsageError bad(const std::vector<std::string>& arguments) {
  const auto parsed = parse(arguments);
  REQUIRE(std::holds_alternative<UsageError>(parsed));
  return *std::get_if<UsageError>(&parsed);
}

bool says(const std::vector<std::string>& arguments, std::string_view part) {
  const UsageError error = bad(arguments);
  CAPTURE(error.message);
  const bool found = error.message.find(part) != std::string::npos;
  CHECK(found);
  return found && error.exit_code == kExitUsage;
}

const Given* flag(const Invocation& command, std::string_view key) {
  for (const Given& given : command.flags) {
    if (given.setting->key == key) return &given;
  }
  return nullptr;
}

}  // namespace

TEST_CASE("the role comes from the subcommand or is left to the file") {
  CHECK(good({"sidecar"}).role == Role::kSidecar);
  CHECK(good({"task", "--", "./w"}).role == Role::kTask);
  const Invocation file = good({"-c", "shoal.toml"});
  CHECK(file.command->scope == Scope::kRole);
  CHECK_FALSE(file.role.has_value());
  CHECK(file.file == "shoal.toml");
  CHECK(good({"--config=shoal.toml"}).file == "shoal.toml");
  CHECK(good({"-c", "f", "task", "--weight", "3", "--", "./w"}).role == Role::kTask);
}

TEST_CASE("flags take their value behind a space or an equals sign, and lists are repeated") {
  const Invocation command =
      good({"task", "--weight=7", "--join", "a", "--join=b", "--join-srv", "c", "--tag", "x=y=z", "--", "./w"});
  CHECK(flag(command, "task.weight")->words == Words{"7"});
  CHECK(to_text(flag(command, "task.weight")->origin) == "--weight");
  CHECK(flag(command, "gossip.join")->words == Words{"a", "b", "srv:c"});
  CHECK(flag(command, "node.tags")->words == Words{"x=y=z"});
}

TEST_CASE("every setting that has a flag can be set by it") {
  for (const Setting& setting : settings()) {
    const std::string name = flag_of(setting);
    if (name.empty() || setting.type == Type::kCommand) continue;
    CAPTURE(name);
    const Invocation command = good({"config", "print", name, "v"});
    REQUIRE(command.flags.size() == 1);
    CHECK(command.flags[0].setting == &setting);
    CHECK(command.flags[0].words == Words{"v"});
  }
}

TEST_CASE("the worker's command is all that follows, whatever it looks like") {
  const Words words = {"./w", "--weight", "3", "--help", "--", "-x"};
  std::vector<std::string> arguments = {"task", "--weight", "5", "--"};
  arguments.insert(arguments.end(), words.begin(), words.end());
  CHECK(flag(good(arguments), "worker.command")->words == words);
  CHECK(flag(good(arguments), "task.weight")->words == Words{"5"});
  CHECK(good(arguments).command->scope == Scope::kRole);  // The --help is the worker's.
  arguments[3] = "--worker";
  CHECK(flag(good(arguments), "worker.command")->words == words);
  CHECK(to_text(flag(good(arguments), "worker.command")->origin) == "--worker");
  CHECK(flag(good({"task", "--worker", "--", "./w"}), "worker.command")->words == Words{"./w"});
  CHECK(flag(good({"-c", "f", "--", "./w"}), "worker.command")->words == Words{"./w"});
  CHECK(says({"task", "--"}, "no command after --"));
  CHECK(says({"task", "--worker"}, "no command after --worker"));
  CHECK(says({"task", "--worker=./w"}, "takes all that follows"));
  CHECK(says({"sidecar", "--worker", "./w"}, "setting of shoal task"));
}

TEST_CASE("after a sidecar's -- stands HAProxy's command") {
  const Invocation command = good({"sidecar", "--bind", "127.0.0.1", "--", "haproxy", "-W", "-f", "--", "x"});
  CHECK(flag(command, "haproxy.command")->words == Words{"haproxy", "-W", "-f", "--", "x"});
  CHECK(to_text(flag(command, "haproxy.command")->origin) == "after --");
  CHECK(flag(command, "worker.command") == nullptr);
  CHECK(flag(good({"config", "check", "sidecar", "--", "haproxy"}), "haproxy.command") != nullptr);
  CHECK(says({"sidecar", "--"}, "no command after --"));
  CHECK(says({"sidecar", "haproxy"}, "HAProxy's command goes after --"));
  CHECK(says({"sidecar", "--haproxy-command", "x"}, "SHOAL_HAPROXY_COMMAND"));
}

TEST_CASE("an unknown flag, command or leftover argument is named with the nearest known one") {
  CHECK(says({"task", "--weigth", "3"}, "no flag --weigth; did you mean --weight?"));
  CHECK(says({"task", "--weigth=3"}, "no flag --weigth; did you mean --weight?"));
  CHECK(says({"task", "--gossip-join", "a"}, "did you mean --join?"));
  CHECK(says({"task", "--weig", "3"}, "no flag --weig"));  // Nothing is abbreviated.
  CHECK(says({"taks"}, "no command \"taks\"; did you mean task?"));
  CHECK(says({"config", "chekc"}, "did you mean check?"));
  CHECK(says({"config"}, "check, print, reference"));
  CHECK(says({"task", "./w"}, "unexpected argument \"./w\"; a worker's command goes after --"));
  CHECK(says({"sidecar", "x"}, "unexpected argument \"x\""));
  CHECK(says({"-x"}, "no flag -x"));
  CHECK(says({"task", "-"}, "unexpected argument \"-\""));
  CHECK(says({}, "shoal proxy, shoal task, shoal sidecar"));
  CHECK(good({"doctor"}).command->name == "doctor");
  CHECK(says({"version", "x"}, "unexpected argument"));
  CHECK(says({"task", "--role", "task"}, "shoal sidecar or shoal task"));
}

TEST_CASE("a flag without its value, an empty or a second value is refused") {
  CHECK(says({"task", "--weight"}, "--weight needs a value"));
  CHECK(says({"task", "--join", "--weight", "3"}, "--join needs a value"));
  CHECK(says({"task", "--weight="}, "empty value"));
  CHECK(says({"task", "--weight", "1", "--weight", "2"}, "given twice"));
  CHECK(says({"-c"}, "-c needs a value"));
  CHECK(says({"-c", "a", "-c", "b"}, "-c is given twice"));
}

TEST_CASE("a flag of the other role is refused") {
  CHECK(says({"sidecar", "--weight", "3"}, "setting of shoal task"));
  CHECK(says({"task", "--haproxy-socket", "/s"}, "setting of shoal sidecar"));
}

TEST_CASE("a key is never a flag, and the error says where it goes without showing it") {
  const UsageError error = bad({"task", "--gossip-key", "c2VjcmV0"});
  CHECK(
      error.message.find("this setting has none; write gossip.key in the file, or set the variable SHOAL_GOSSIP_KEY") !=
      std::string::npos);
  CHECK(error.message.find("c2VjcmV0") == std::string::npos);
  CHECK(says({"sidecar", "--gossip-keyring-file=/k"}, "SHOAL_GOSSIP_KEYRING_FILE"));
}

TEST_CASE("looking commands take which rows to show, and whether to go on") {
  CHECK(options<servers_command::Options>({"servers"}).pattern.empty());
  CHECK(options<servers_command::Options>({"servers", "web-*", "--watch"}).pattern == "web-*");
  CHECK(options<servers_command::Options>({"servers", "web-*", "--watch"}).watches);
  CHECK(options<events_command::Options>({"events", "-f"}).follows);
  CHECK_FALSE(options<events_command::Options>({"events"}).follows);
  CHECK(options<explain_command::Options>({"explain", "web-1"}).name == "web-1");
  CHECK(says({"explain"}, "shoal explain NAME"));
  CHECK(says({"events", "--folow"}, "--follow"));
  const auto members =
      options<members_command::Options>({"members", "web-1", "--role", "task", "--status=failed", "--tag", "zone=a*"});
  CHECK(members.name == "web-1");
  CHECK(members.role == "task");
  CHECK(members.status == "failed");
  CHECK(members.tags == std::vector<std::string>{"zone=a*"});
  CHECK(says({"members", "--status", "alife"}, "alive"));
  CHECK(says({"members", "--tag", "zone"}, "NAME=VALUE"));
  CHECK(says({"servers", "--role", "task"}, "there is no flag --role"));
}

TEST_CASE("shoal help COMMAND and shoal -v are what people try first") {
  CHECK(options<help_command::Options>({"help"}).topic.empty());
  CHECK(options<help_command::Options>({"help", "task"}).topic == "task");
  CHECK(good({"help", "task"}).command->name == "help");
  CHECK(says({"help", "taks"}, "task"));
  CHECK(good({"-v"}).command->name == "version");
}

TEST_CASE("help is given everywhere, beside mistakes too") {
  CHECK(good({"--help"}).command->name == "help");
  CHECK(options<help_command::Options>({"-h"}).topic.empty());
  CHECK(options<help_command::Options>({"task", "--help"}).topic == "task");
  CHECK(options<help_command::Options>({"sidecar", "--nonsense", "--help"}).topic == "sidecar");
  CHECK(options<help_command::Options>({"config", "--help"}).topic == "config");
  CHECK(options<help_command::Options>({"config", "print", "-h"}).topic == "config");
  CHECK(options<help_command::Options>({"version", "--help"}).topic == "version");
}

TEST_CASE("commands that print data take -o json, and only they do") {
  CHECK(good({"version", "-o", "json"}).json);
  CHECK_FALSE(good({"version", "-o", "text"}).json);
  CHECK(good({"-o", "json", "version"}).json);
  CHECK(good({"--version"}).command->name == "version");
  CHECK(good({"config", "print", "-o", "json"}).json);
  CHECK(says({"version", "-o", "xml"}, "-o \"xml\""));
  CHECK(says({"task", "-o", "json", "--", "./w"}, "-o does not apply"));
  CHECK(says({"version", "-c", "f"}, "-c does not apply"));
  CHECK(says({"config", "reference", "--weight", "3"}, "--weight does not apply"));
}

TEST_CASE("config check and print take a file, a role and every flag") {
  const Invocation print = good({"config", "print", "-c", "f", "task", "--weight", "3", "--", "./w"});
  CHECK(print.command->name == "config print");
  CHECK(print.role == Role::kTask);
  CHECK(print.flags.size() == 2);
  CHECK(good({"-c", "f", "config", "check"}).command->name == "config check");
  CHECK(good({"config", "check", "sidecar"}).role == Role::kSidecar);
  CHECK(says({"config", "check", "sidecar", "task"}, "unexpected argument"));
  CHECK(good({"config", "reference"}).command->name == "config reference");
}

TEST_CASE("no command line brings it down") {
  const std::vector<std::string> words = {"",          "-",      "--",      "---",  "-c",     "--worker", "--join",
                                          "=",         "--=",    "--a=",    "task", "config", "print",    "sidecar",
                                          "-o",        "json",   "--help",  "\n",   "-h",     "check",    "{",
                                          "--weight=", "--node", "version", "\xff"};
  for (const std::string& a : words) {
    for (const std::string& b : words) {
      for (const std::string& c : words) {
        const auto parsed = parse({a, b, c});
        if (const auto* error = std::get_if<UsageError>(&parsed)) CHECK_FALSE(error->message.empty());
      }
    }
  }
}

TEST_CASE("commands that ask a running shoal take their words, their flags and the way to it") {
  CHECK(good({"health"}).command->name == "health");
  CHECK_FALSE(options<health_command::Options>({"health"}).ready);
  CHECK(options<health_command::Options>({"health", "--ready", "-o", "json"}).ready);
  CHECK(options<health_command::Options>({"health", "--timeout", "300ms"}).timeout == 300ms);
  CHECK(options<status_command::Options>({"status", "--timeout=2s"}).timeout == 2s);
  CHECK(good({"status"}).command->name == "status");
  CHECK(good({"members"}).command->name == "members");
  CHECK(good({"-o", "json", "members"}).json);
  CHECK(good({"keys", "list", "-c", "f"}).file == "f");
  CHECK(options<keys_command::Options>({"keys", "install", "K="}).key == "K=");
  CHECK(options<keys_command::Options>({"keys", "use", "-"}).key == "-");
  CHECK(good({"keys", "remove", "K="}).command->name == "keys remove");
  CHECK(options<force_leave_command::Options>({"force-leave", "web-1", "--prune"}).prune);
  CHECK_FALSE(options<force_leave_command::Options>({"force-leave", "web-1"}).prune);
  CHECK(options<steer_command::Options>({"drain", "web-1", "--stop"}).stop);
  CHECK(options<steer_command::Options>({"maint", "web-1"}).wish == "maint");
  CHECK(options<steer_command::Options>({"ready", "web-1"}).names == Words{"web-1"});
  Invocation line = good({"event", "deploy", "v1 x", "--coalesce", "--control-socket", "@a"});
  const auto& event = options_in<event_command::Options>(line.options);
  CHECK(line.command->name == "event");
  CHECK(event.name == "deploy");
  CHECK(event.payload == "v1 x");
  CHECK(event.coalesce);
  REQUIRE(line.flags.size() == 1);
  CHECK(line.flags[0].setting->key == "control.socket");
  CHECK(options<event_command::Options>({"event", "deploy", "--", "-5"}).payload == "-5");
  CHECK(good({"keygen"}).command->name == "keygen");
  CHECK(find_command(command_table(), "members")->asks_shoal());
  CHECK_FALSE(find_command(command_table(), "keygen")->asks_shoal());
  CHECK_FALSE(find_command(command_table(), "task")->asks_shoal());
  CHECK(options<help_command::Options>({"keys", "--help"}).topic == "keys");
}

TEST_CASE("drain, maint and ready take several names or tags, and can wait") {
  const auto named = options<steer_command::Options>({"drain", "a", "b", "--stop", "--wait", "--timeout", "90s"});
  CHECK(named.names == std::vector<std::string>{"a", "b"});
  CHECK((named.stop && named.waits && named.timeout == 90s));
  const auto tagged =
      options<steer_command::Options>({"ready", "--tag", "version=v1", "--tag=zone=a*", "--backend", "web"});
  CHECK(tagged.tags == std::vector<std::string>{"version=v1", "zone=a*"});
  CHECK((tagged.names.empty() && tagged.backend == "web"));
  CHECK(says({"drain", "--backend", "web"}, "drain needs names or --tag"));
  CHECK(says({"drain", "a", "--tag", "version=v1"}, "not both"));
  CHECK(says({"drain", "a", ""}, "empty"));
  CHECK(says({"maint", "--tag", "version="}, "has no value"));
  CHECK(says({"maint", "--tag", "version"}, "NAME=VALUE"));
  CHECK(says({"drain", "a", "--timeout", "1s"}, "requires --wait"));
  CHECK(options<servers_command::Options>({"servers", "--tag", "version="}).tags.size() == 1);
}

TEST_CASE("wait takes one goal, and weight one number") {
  CHECK(good({"wait", "--gone"}).command->name == "wait");
  CHECK(good({"weight", "web-1", "256"}).command->name == "weight");
  const auto wait = options<wait_command::Options>(
      {"wait", "--backend", "web", "--tag", "version=v2", "--serving", "3", "--timeout", "2m"});
  CHECK((wait.serving == 3 && wait.timeout == 2min && !wait.gone));
  CHECK(options<wait_command::Options>({"wait", "--gone"}).gone);
  CHECK(says({"wait"}, "either --serving N or --gone"));
  CHECK(says({"wait", "--gone", "--serving", "1"}, "either --serving N or --gone"));
  CHECK(says({"wait", "--gone", "--backend", "a", "--backend", "b"}, "twice"));
  for (const char* count : {"0", "1x", "4294967297"}) CHECK(says({"wait", "--serving", count}, "write 1 to"));
  for (const char* time : {"0s", "25h", "soon"}) CHECK(says({"wait", "--gone", "--timeout", time}, "1ms to 24h"));
  const auto weight = options<weight_command::Options>({"weight", "web-1", "256"});
  CHECK((weight.name == "web-1" && weight.weight == 256));
  for (const char* number : {"0", "257", "50%", "1.5"}) CHECK(says({"weight", "web-1", number}, "1 to 256"));
}

TEST_CASE("share and rollout take a backend, tags and shares") {
  const auto share =
      options<share_command::Options>({"share", "web", "version=v2", "5%", "version=v3", "0%", "--move-clients"});
  CHECK((share.backend == "web" && share.rule.shares.size() == 2 && share.rule.moves_clients));
  CHECK(options<share_command::Options>({"share", "web", "version=v2", "--clear"}).rule.shares.size() == 1);
  CHECK(says({"share", "version=v2", "5%"}, "name the backend first"));
  CHECK(says({"share", "--clear"}, "needs a backend"));
  CHECK(says({"share", "web", "version=v2", "120%"}, "0% to 100%"));
  CHECK(says({"share", "web", "--move-clients"}, "requires a share"));
  CHECK(options<rollout_command::Options>({"rollout", "web", "version=v2"}).steps ==
        std::vector<std::uint16_t>{500, 2500, 10000});
  CHECK(options<rollout_command::Options>({"rollout", "web", "version=v2", "--steps", "0.5,50%"}).steps ==
        std::vector<std::uint16_t>{50, 5000});
  CHECK(says({"rollout", "web", "version=v2", "--steps", "25,5"}, "above the one before"));
  CHECK(options<rollout_command::Options>({"rollout", "web", "v=2", "--steps", "5,5%,25 %"}).steps ==
        std::vector<std::uint16_t>{550, 2500});
  CHECK(options<rollout_command::Options>({"rollout", "web", "v=2", "--steps", "5,25%"}).steps ==
        std::vector<std::uint16_t>{500, 2500});
  CHECK(options<rollout_command::Options>({"rollout", "web", "v=2", "--steps", "2,5; 25"}).steps ==
        std::vector<std::uint16_t>{250, 2500});
  CHECK(options<share_command::Options>({"share", "web", "v=2", "0.5"}).notes.size() == 1);
  CHECK(options<share_command::Options>({"share", "web", "v=2", "0.5", "%"}).notes.empty());
  const auto limits =
      options<rollout_command::Options>({"rollout", "web", "v=2", "--max-slowdown", "1.5", "--max-4xx-rise", "off"})
          .limits;
  CHECK((limits.slowdown == 1.5 && !limits.rise_of_4xx && limits.rise_of_aborts));
  CHECK(says({"rollout", "web", "v=2", "--max-slowdown", "50%"}, "a factor above 1"));
  CHECK(says({"rollout", "web", "v=2", "--check", " "}, "is empty"));
}

TEST_CASE("mistakes in such a command are named, a key never") {
  CHECK(says({"membres"}, "did you mean members?"));
  CHECK(says({"keys"}, "needs one of list, install, use, remove"));
  CHECK(says({"keys", "instal", "K="}, "did you mean install?"));
  CHECK(says({"keys", "install"}, "an argument is missing; write shoal keys install KEY"));
  CHECK(says({"event"}, "write shoal event NAME [PAYLOAD]"));
  CHECK(says({"event", ""}, "an empty argument"));
  CHECK(says({"members", "x", "y"}, "too many arguments"));
  CHECK(says({"health", "now"}, "too many arguments; write shoal health [--ready]"));
  CHECK(says({"health", "--redy"}, "did you mean --ready?"));
  CHECK(says({"status", "--ready"}, "--ready needs a value"));
  CHECK(says({"health", "--timeout"}, "--timeout needs a value"));
  for (const char* timeout : {"0s", "61s", "soon", "5", "-1s"})
    CHECK(says({"health", "--timeout", timeout}, "1ms to 1m"));
  CHECK(says({"members", "--timeout", "1s"}, "there is no flag --timeout"));
  CHECK(says({"event", "--coalesc", "a"}, "did you mean --coalesce?"));
  CHECK(says({"members", "--prune"}, "there is no flag --prune"));
  CHECK(says({"members", "--weight", "3"}, "--weight does not apply to shoal members"));
  CHECK(says({"keygen", "-c", "f"}, "-c does not apply to shoal keygen"));
  CHECK(bad({"keys", "install", "K=", "c2VjcmV0"}).message.find("c2VjcmV0") == std::string::npos);
}

TEST_CASE("shoal routes takes a URL, or a route to remove") {
  CHECK(good({"routes"}).command->name == "routes");
  CHECK(options<routes_command::Options>({"routes", "https://a.com:8443/x?y"}).subject == "https://a.com:8443/x?y");
  const auto removal = options<routes_command::Options>({"routes", "--remove", "https://A.com/x/"});
  CHECK((removal.removes && removal.subject == "a.com/x"));
  CHECK(options<routes_command::Options>({"routes", "--remove", "*"}).subject == "*");
  CHECK(says({"routes", "--remove"}, "write shoal routes --remove HOST[/PATH]"));
  CHECK(says({"routes", "--remove", "a.com/x?y"}, "write HOST/PATH alone"));
  CHECK(options<role_command::Options>({"proxy", "--print"}).prints_config);
}

TEST_CASE("help names every flag of a role and none of the other") {
  for (const Role role : {Role::kSidecar, Role::kTask}) {
    const std::string help = help_text(command_table(), to_text(role));
    for (const Setting& setting : settings()) {
      const std::string flag = flag_of(setting);
      if (flag.empty() || setting.key.substr(0, 14) == "gossip.timing.") continue;
      CAPTURE(flag);
      const bool listed = has(help, setting.type == Type::kCommand ? flag + " " : "\n  " + flag + " ");
      CHECK(listed == concerns_role(setting, role));
    }
    CHECK(has(help, "--join-srv"));
    CHECK(has(help, "78 bad settings"));
  }
  CHECK(has(help_text(command_table(), ""), "shoal config check"));
  CHECK(has(help_text(command_table(), "config"), "reference"));
  CHECK(has(help_text(command_table(), "version"), "-o json"));
}

/// Returns the arguments that a shell would pass for an example, without the program's name.
static Words arguments_in(std::string_view example) {
  Words out;
  take_word(example);
  while (!(example = shoal::trimmed(example)).empty() && example.find_first_of("#<>|&\\") != 0) {
    const bool is_quoted = example[0] == '\'' || example[0] == '"';
    out.emplace_back(take_word(example, is_quoted ? example.substr(0, 1) : " "));
    if (is_quoted) example.remove_prefix(1);
  }
  return out;
}

TEST_CASE("the first screen of every command's help has valid examples, and flags that exist") {
  for (const Command* command : command_table()) {
    if (!command->is_listed() || command->name == "help") continue;
    const std::string name(command->name);
    CAPTURE(name);
    const std::string screen(find_by_first_word(command_table(), command->first_word())->help);
    CHECK(help_text(command_table(), command->first_word()).starts_with(screen));
    const auto lines = split(std::string_view(screen).substr(0, screen.find_last_not_of('\n') + 1), '\n');
    CHECK(lines.size() <= 24);
    CHECK(has(screen, "\nExamples:\n"));
    CHECK((command->flags.empty() || has(screen, "\nFlags:\n")));
    bool has_example = false;
    for (std::string_view line : lines) {
      CAPTURE(std::string(line));
      CHECK(line.size() <= 100);
      if (line.starts_with("  shoal ") && good(arguments_in(line)).command == command) has_example = true;
      if (!line.starts_with("  --")) continue;
      const auto parsed = parse({std::string(command->first_word()), std::string(take_word(line, " ,"))});
      const auto* const error = std::get_if<UsageError>(&parsed);
      const bool shares_help = !screen.starts_with("Usage: shoal " + name);
      CHECK((shares_help || error == nullptr || !has(error->message, "no flag")));
    }
    CHECK(has_example);
  }
}

TEST_CASE("the overview lists each command once, and begins with those that one server needs") {
  const std::string overview = help_text(command_table(), "");
  const std::size_t second_job = overview.find("\n\n", overview.find("on one server:\n"));
  std::string first;
  for (const Command* command : command_table()) {
    if (command->overview.empty()) continue;
    const std::size_t at = overview.find(command->overview);
    CHECK((at != std::string::npos && at == overview.rfind(command->overview)));
    if (at < second_job) first.append(command->first_word()) += ' ';
  }
  CHECK(first == "task proxy status routes certificates doctor renew deploy ");
}

TEST_CASE("every command in the table is complete, and is found by its name") {
  for (const Command* command : command_table()) {
    CAPTURE(command->name);
    CHECK(find_command(command_table(), command->name) == command);
    CHECK((command->run != nullptr));
    CHECK((command->operands.max == 0 || (command->operands.read != nullptr && !command->usage.empty())));
    if (!command->is_listed()) continue;
    const std::string help = help_text(command_table(), command->first_word());
    CHECK(has(help, "shoal " + std::string(command->name)));
    CHECK(has(help_text(command_table(), ""), command->first_word()));
    CHECK_FALSE(find_by_first_word(command_table(), command->first_word())->completion.summary.empty());
    if (command->scope == Scope::kRole) continue;
    for (const Flag& own : command->flags) CHECK(has(help, own.name));
  }
}

TEST_CASE("the flags of a proxy may stand before its name, and do not disturb another command") {
  CHECK(options<role_command::Options>({"--replace", "proxy"}).replaces);
  CHECK(options<members_command::Options>({"--print", "members", "a"}).name == "a");
}

}  // namespace command_table_test
