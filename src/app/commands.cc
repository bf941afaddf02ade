#include "app/commands.h"

#include <cstdio>
#include <new>
#include <variant>

#include "app/cli/output.h"
#include "app/command_context.h"
#include "app/command_table.h"
#include "app/commit.h"
#include "app/common/process_limits.h"
#include "app/common/supervised_mark.h"
#include "cli/command_line.h"
#include "reactor/process/crash_report.h"
#include "reactor/process/process_info.h"
#include "reactor/system.h"

#ifndef SHOAL_VERSION
#define SHOAL_VERSION "unknown"
#endif

namespace shoal::app {

int run_command(int argc, char** argv, char** environment) {
  reactor::fill_standard_descriptors();
  reactor::report_crashes(SHOAL_VERSION, source_commit());
  std::set_new_handler(&exit_out_of_memory);
  CommandContext::Start start;
  start.arguments.assign(argv + (argc > 0 ? 1 : 0), argv + argc);
  start.is_supervised = !start.arguments.empty() && start.arguments[0] == kSupervisedMark;
  if (start.is_supervised) {
    reactor::set_process_name("shoal");  // Else ps would show the path that we were executed by.
    start.arguments.erase(start.arguments.begin());
    start.input.take_over(start.arguments);
  }
  for (char** variable = environment; variable != nullptr && *variable != nullptr; ++variable) {
    start.environment.emplace_back(*variable);
  }
  auto parsed = cli::parse_command_line(command_table(), start.arguments);
  if (const auto* error = std::get_if<cli::UsageError>(&parsed)) {
    print_problem("", error->message);
    const std::string command = error->topic.empty() ? "shoal" : "shoal " + error->topic;
    if (error->exit_code == config::kExitUsage) std::fprintf(stderr, "Try `%s --help`.\n", command.c_str());
    return error->exit_code;
  }
  cli::Invocation& invocation = *std::get_if<cli::Invocation>(&parsed);
  CommandContext context(command_table(), invocation, start);
  return invocation.command->run(context);
}

}  // namespace shoal::app
