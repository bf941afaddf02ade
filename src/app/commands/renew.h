// `shoal renew` replaces the workers of running tasks.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "app/cli/client/system_host.h"
#include "app/cli/output.h"
#include "app/cli/reload_driver.h"
#include "app/cli/renew_driver.h"
#include "app/cli/renew_targets.h"
#include "app/command_context.h"
#include "app/command_settings.h"
#include "app/started_shoal.h"
#include "cli/command.h"
#include "cli/flag_values.h"
#include "config/limits.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/fs/input_file.h"
#include "reactor/process/process_info.h"
#include "reactor/system.h"

namespace shoal::app::renew_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal renew NAME...\n"
    "       shoal renew --backend BACKEND [--tag NAME=VALUE]\n\n"
    "Replaces the workers of running tasks, after you have changed their program on disk. It renews one\n"
    "task at a time, and returns when all new workers have passed their probation. It stops as soon as\n"
    "any new worker dies or fails most of its requests, and shows why.\n\n"
    "Examples:\n"
    "  shoal renew --backend web\n"
    "  shoal renew web-1 web-2\n"
    "  shoal renew                 # In a task's container, this renews that task.\n\n"
    "Flags:\n"
    "  --backend BACKEND         Renew the tasks of this backend, except those of a version on standby.\n"
    "  --tag NAME=VALUE          Renew the tasks that have this tag. Repeatable: all must match.\n"
    "  --timeout TIME            Stop waiting for a task after this time. Default: as long as the task's\n"
    "                            own timeouts allow, and at least 10m\n\n";

inline constexpr std::string_view kExitCodes =
    "Exit codes: 0 success; 1 refused, failed, or not completed everywhere; 64 usage; 69 no shoal is\n"
    "running; 75 a probation had no verdict, or shoal did not respond in time; 78 bad settings.\n";

inline constexpr std::string_view kDetails =
    "Choosing tasks:\n"
    "  NAME is a task's node name, its unit's, or its server's in HAProxy. If one task is unknown or\n"
    "  attached, nothing is changed. With etcd alone, the command reaches only the tasks of this host.\n\n"
    "The old worker:\n"
    "  It serves until the new one is ready, and takes over again if the new one fails within\n"
    "  worker.probation (10s). It is stopped first if its port cannot change, if it keeps its state in\n"
    "  a file, or with worker.renewal = \"stop-first\".\n\n"
    "For a service manager:\n"
    "  --reload PID              The task with this process id applies its changed settings, routes and\n"
    "                            unit's variables, and renews its worker. If a change needs a restart,\n"
    "                            nothing is changed. If you have set worker.on_hup = \"forward\", the\n"
    "                            worker gets SIGHUP instead.\n"
    "                            A proxy or sidecar gets SIGHUP. The command waits for the result\n"
    "                            (--timeout, by default 80s), and fails if a change is not in force.\n\n";

struct Options {
  std::vector<std::string> names;
  std::vector<std::string> tags;
  std::string backend;
  Duration timeout{};
  std::uint32_t reload_pid = 0;
};

inline std::string read_pid(const std::string& value, std::uint32_t& pid) {
  return cli::read_whole_number(value, 1, INT32_MAX, pid) ? "" : " is not a process id";
}

inline constexpr std::array kFlags = {
    cli::value_flag<&Options::backend, cli::read_one_backend>("--backend"),
    cli::value_flag<&Options::tags, cli::read_tag_choice>("--tag"),
    cli::value_flag<&Options::timeout, cli::read_up_to_a_day>("--timeout"),
    cli::value_flag<&Options::reload_pid, read_pid>("--reload"),
};

inline std::string read_operands(const cli::Invocation& invocation, Options& options) {
  options.names = invocation.operands;
  if (std::count(options.names.begin(), options.names.end(), "") > 0) return "an empty argument; name a task";
  if (!options.names.empty() && !options.tags.empty()) return "write names or --tag, not both";
  const bool chooses = !options.names.empty() || !options.tags.empty() || !options.backend.empty() ||
                       !invocation.flags.empty() || !invocation.file.empty();
  return options.reload_pid != 0 && chooses ? "--reload names its task, and goes only with --timeout and -o" : "";
}

/// Returns the settings that the task `pid` would get from its command line, its settings file and its variables. If
/// /proc hides those, ours count, because a service manager gives the task and its reload command the same ones.
inline config::Loaded settings_of(pid_t pid, const CommandContext& context) {
  std::optional<cli::Invocation> started = invocation_of(pid, context.commands());
  if (!started) return {};
  config::Loaded loaded;
  const auto load = [&] {
    // Settings that came through a pipe cannot be read again.
    if (reactor::descriptor_named(started->file) || !reactor::read_file(started->file, config::kFileBytesMax).ok()) {
      started->file.clear();
    }
    const std::vector<std::string> variables = environment_of(pid);
    SettingsInput input;
    loaded = load_command_settings(*started, variables.empty() ? context.start().environment : variables, input);
  };
  reactor::in_directory_of(pid, load);
  return loaded;
}

inline int run(const Options& options, CommandContext& context) {
  RenewRun how{options.timeout, !options.names.empty() || (options.tags.empty() && options.backend.empty()),
               options.reload_pid != 0};
  // In a task's unit or container, this command has the task's variables and the worker's user, and runs for seconds.
  reactor::make_undumpable();
  if (how.is_reload) {
    const auto pid = static_cast<pid_t>(options.reload_pid);
    if (reactor::environment_variable("MAINPID") == std::to_string(pid)) {
      // systemd runs this command in the unit's WorkingDirectory, which is the root unless the unit names another one.
      if (const std::string directory = reactor::real_path("."); directory.size() > 1) how.unit_directory = directory;
      reactor::give_dynamic_user_a_home();  // The task has done the same.
      how.variables = admin::encode_variables(reactor::environment());
    }
    SystemHost host;
    const config::Loaded no_settings;
    Client client(host, no_settings, context.format());
    if (const auto shoal = started_shoal(pid, context.commands())) {
      if (auto out = reload_sidecar(client, *shoal, context.start().environment, how.timeout))
        return print_outcome(*out);
    }
    return print_outcome(run_reload(client, how, pid, [&] { return settings_of(pid, context); }));
  }
  return context.with_client([&](Client& client) {
    how.probation = client.loaded.config.worker.probation;
    std::vector<cli::TaskRenewal> tasks;
    const auto failure = find_tasks_to_renew({"renew", options.names, options.tags, options.backend}, client, tasks);
    return failure ? *failure : run_renew(client, how, std::move(tasks));
  });
}

inline constexpr cli::Command kCommand{
    .name = "renew",
    .scope = cli::Scope::kCluster,
    .reach = cli::Reach::kMembersAndSidecars,
    .overview = "  shoal renew NAME...|--backend B       Replace the workers of running tasks, one task at a time.\n",
    .help = kHelp,
    .details = kDetails,
    .exit_codes = kExitCodes,
    .completion = {.summary = "replace the workers of running tasks", .operands = cli::Completion::Offer::kMembers},
    .usage = "shoal renew NAME...|--backend BACKEND",
    .flags = kFlags,
    .operands = {.max = cli::Operands::kMany, .read = cli::operands_by<read_operands>},
    .run = runs<run>,
};

}  // namespace shoal::app::renew_command
