#include "config/audience.h"

#include <doctest/doctest.h>

#include <array>

#include "base/rng.h"
#include "command_line.h"

namespace shoal::config::audience_test {
namespace {

Audience started_by(const Words& arguments, const Words& variables = {}, const std::string& file = "") {
  const auto invocation = std::get<cli::Invocation>(parse_command_line(arguments));
  Sources sources;
  if (!file.empty()) {
    sources.file_name = "shoal.toml";
    sources.file_text = file;
  }
  sources.role = invocation.role;
  sources.flags = invocation.flags;
  sources.environment = variables;
  return Audience(load(sources));
}

struct ThreeTasks {
  Audience flags = started_by({"task", "--local", "--", "w"});
  Audience variables = started_by({"task", "--", "w"}, {"SHOAL_GOSSIP_JOIN=a"});
  Audience file = started_by({"task", "--weight", "5", "--", "w"}, {}, "node.local = true");
};

}  // namespace

TEST_CASE_FIXTURE(ThreeTasks, "a setting is spelled in the way that the user gave the others") {
  const std::string text = "set worker.restart = \"always\", or worker.terminal = true; see gossip.key.";
  CHECK(flags.adapt(text) == "set --restart always, or --worker-terminal; see SHOAL_GOSSIP_KEY.");
  CHECK(variables.adapt(text) == "set SHOAL_RESTART=always, or SHOAL_WORKER_TERMINAL=true; see SHOAL_GOSSIP_KEY.");
  CHECK(file.adapt(text) == text);
  CHECK(flags.adapt("task.drain_on = [\"SIGQUIT\"]") == "--task-drain-on SIGQUIT");
  CHECK(flags.adapt("gossip.label = \"a b\"") == "--gossip-label \"a b\"");
  CHECK(flags.adapt("with --local (node.local = true).") == "with --local.");
  CHECK(variables.adapt("with --local") == "with SHOAL_LOCAL=true");
  CHECK(file.adapt("with --backend web") == "with task.backend = \"web\"");
  CHECK(file.adapt("with --local") == "with node.local = true");
}

TEST_CASE_FIXTURE(ThreeTasks, "a setting that is already given is named where it can be changed") {
  CHECK(file.adapt("raise task.weight") == "raise --weight");
  CHECK(variables.adapt("check gossip.join") == "check SHOAL_GOSSIP_JOIN");
  CHECK(flags.adapt("in worker.command") == "in the command after --");
  CHECK(flags.adapt("then send shoal SIGHUP") == "then restart shoal");
  CHECK(file.adapt("then send shoal SIGHUP") == "then send shoal SIGHUP");
}

TEST_CASE_FIXTURE(ThreeTasks, "names, paths, commands and the settings of another role stay as they are") {
  for (const char* text :
       {"/srv/worker.log", "worker.log.1", "task.route:80", "`shoal proxy --local`", "\"task.weight\"",
        "gunicorn --bind", "proxy.domains", "gossip.join = [\"a\", \"b\"]", "the role of the sidecar"}) {
    for (const Audience* audience : {&flags, &variables, &file}) CHECK(audience->adapt(text) == text);
  }
}

TEST_CASE("the user of a proxy is not given a sidecar's chores") {
  const Audience proxy = started_by({"proxy", "--local"});
  const auto fix = [&](std::string_view text) { return proxy.adapt(text, Audience::Text::kFix); };
  CHECK(fix("this sidecar's view of the sidecar-2") == "this proxy's view of the sidecar-2");
  CHECK(fix("delete it from haproxy.cfg, or set haproxy.method") == "delete it from proxy.lines");
  CHECK(fix("check that `stats socket` names it").starts_with("the proxy configures"));
  CHECK(started_by({"sidecar"}).adapt("start HAProxy", Audience::Text::kFix) == "start HAProxy");
  CHECK(started_by({"task", "--route", "a.test", "--", "w"}).adapt("no sidecar is known") == "no proxy is known");
}

TEST_CASE_FIXTURE(ThreeTasks, "any text is adapted whole, or not at all") {
  const Words parts = {"node.local", "--local", " = ", "\"", "`", "[", "]", " (", ")", " ", ".", "true", "\xff", "; "};
  Rng rng(1);
  for (int round = 0; round < 2000; ++round) {
    std::string text;
    for (int i = 0; i < 8; ++i) text += parts[rng.below(parts.size())];
    const std::string whole = variables.adapt(text);
    std::array<char, 24> memory{};
    CHECK(std::string(variables.adapt(text, Audience::Text::kStatement, memory)) ==
          (whole.size() <= memory.size() ? whole : text));
    CHECK(Audience().adapt(text) == text);
  }
}

}  // namespace shoal::config::audience_test
