// `shoal config` checks, shows and describes the settings.
#pragma once

#include <string_view>
#include <utility>

#include "app/cli/output.h"
#include "app/command_context.h"
#include "app/haproxy/file_preflight.h"
#include "app/proxy/proxy_setup.h"
#include "app/unit_environment.h"
#include "cli/command.h"
#include "config/exit_codes.h"
#include "config/report.h"

namespace shoal::app::config_command {

inline constexpr std::string_view kHelp =
    "Usage: shoal config check [sidecar|task|proxy] [-c FILE] [-o json] [flags]\n"
    "       shoal config check-env -c FILE\n"
    "       shoal config print [sidecar|task|proxy] [-c FILE] [-o json] [flags]\n"
    "       shoal config reference [-o json]\n\n"
    "check      Reports everything that is wrong with the settings, and starts nothing. Exits 0 or 78.\n"
    "           For /etc/shoal/NAME.toml it also reads shoal.env and NAME.env, as the unit does.\n"
    "check-env  Checks only those two files, and exits with 78 if systemd would ignore a line.\n"
    "print      Shows each value and where it came from, in the form of a settings file.\n"
    "reference  Describes every setting, in Markdown.\n\n"
    "Examples:\n"
    "  shoal config check -c shoal.toml\n"
    "  shoal config check-env -c /etc/shoal/web.toml\n"
    "  shoal config print proxy --local   # Turn flags into a settings file.\n"
    "  shoal config reference\n\n"
    "Flags are those of shoal sidecar, shoal task and shoal proxy.\n\n";

inline int check(CommandContext& context) {
  UnitEnvironment unit(context.invocation().file);
  unit.add_to(context.environment());
  config::Loaded loaded = context.load_settings();
  if (loaded.errors.empty()) loaded.config.proxy.is_on ? check_proxy(loaded) : check_written_file(loaded);
  unit.check_access(loaded);
  unit.amend(loaded);
  const int code = loaded.errors.empty() ? 0 : config::kExitBadSettings;
  if (context.format().json) {
    const int printed = print(config::check_json(loaded, unit.files_read()));
    return code != 0 ? code : printed;
  }
  for (const std::string& file : unit.files_read()) print_problem("", "note: the check has read " + file);
  print_warnings(loaded);
  if (code != 0) return fail_with(loaded);
  return print("settings are good\n");
}

inline int check_environment(CommandContext& context) {
  config::Loaded loaded;
  UnitEnvironment(context.invocation().file).amend(loaded);
  loaded.errors = std::exchange(loaded.warnings, {});
  return loaded.errors.empty() ? 0 : fail_with(loaded);
}

inline int print_values(CommandContext& context) {
  const config::Loaded loaded = context.load_settings();
  print_warnings(loaded);
  if (!loaded.errors.empty()) return fail_with(loaded);
  return print(context.format().json ? config::values_json(loaded) : config::values_text(loaded));
}

inline int print_reference(CommandContext& context) {
  return print(context.format().json ? config::reference_json() : config::reference_markdown());
}

inline constexpr cli::Command kCheck{
    .name = "config check",
    .scope = cli::Scope::kSettings,
    .overview =
        "  shoal config check [-c FILE] [flags]  Check all settings and start nothing.\n"
        "  shoal config check-env -c FILE        Check the files of a systemd unit's variables.\n"
        "  shoal config print [-c FILE] [flags]  Show each value and where it came from.\n"
        "  shoal config reference                Describe every setting.\n",
    .help = kHelp,
    .completion = {.summary = "check and show the settings"},
    .run = check,
};

inline constexpr cli::Command kCheckEnvironment{
    .name = "config check-env",
    .scope = cli::Scope::kSettings,
    .run = check_environment,
};

inline constexpr cli::Command kPrint{
    .name = "config print",
    .scope = cli::Scope::kSettings,
    .run = print_values,
};

inline constexpr cli::Command kReference{
    .name = "config reference",
    .run = print_reference,
};

}  // namespace shoal::app::config_command
