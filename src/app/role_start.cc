#include "app/role_start.h"

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "app/cli/output.h"
#include "app/common/advice.h"
#include "app/common/process.h"
#include "app/common/process_limits.h"
#include "app/common/relay_log.h"
#include "app/keeper/proxy_lock.h"
#include "app/keeper/supervised_app.h"
#include "app/proxy/cold_start.h"
#include "app/proxy/proxy_setup.h"
#include "app/sidecar/sidecar_app.h"
#include "app/task/task_app.h"
#include "config/exit_codes.h"
#include "config/settings_file.h"
#include "reactor/fs/output_relay.h"
#include "reactor/process/process_info.h"
#include "reactor/system.h"

namespace shoal::app {
namespace {

int run_parent(const config::Config& config, std::vector<std::string> arguments, const SettingsInput& input,
               reactor::AppendFile* lock = nullptr, const ColdStartHooks& cold_start = {}) {
  const Result<reactor::OwnedFd> settings = input.hand_over(arguments);
  if (settings.ok()) return run_supervised(config, arguments, settings.value().get(), lock, cold_start);
  print_problem(
      "", "cannot keep the settings for the sidecar: " + settings.error().message + "; name a regular file after -c");
  return kExitUnavailable;
}

int run_proxy_parent(const config::Config& config, std::vector<std::string> arguments, const SettingsInput& input,
                     bool replaces) {
  if (config.proxy.access_log) reactor::relay_stdout_file(relay_report(config.log));
  reactor::AppendFile lock;
  const auto take_lock = [&](const std::string& path) { return lock_proxy_directory(config, path, replaces, lock); };
  FirstStart first_start(config);
  if (const Result<void> prepared = prepare_proxy(config, take_lock, first_start); !prepared.ok()) {
    return fail_with(Error{prepared.error().code, adapted(prepared.error().message)});
  }
  lock.keep_only_lock();
  const ColdStartHooks cold_start{[&] { begin_cold_start(config); }, [&] { return is_cold_start_pending(config); },
                                  [&] { return first_start.fall_back(); }, [&] { first_start.on_up(); }};
  const int code = run_parent(config, std::move(arguments), input, &lock, cold_start);
  if (code != 1) return code;
  if (!first_start.good_fault().empty()) print_problem("", "the last good proxy.lines: " + first_start.good_fault());
  const std::vector<std::string> problems = port_problems(config, first_start);
  for (const std::string& problem : problems) print_problem("", adapted(problem));
  return problems.empty() ? code : kExitUnavailable;
}

}  // namespace

int run_role(CommandContext& context, bool replaces) {
  const CommandContext::Start& start = context.start();
  std::function<config::Loaded()> reload;
  if (!context.invocation().file.empty()) reload = [&context] { return context.load_settings(); };
  config::Loaded loaded = context.load_settings();
  if (!loaded.errors.empty()) {
    // Print the warnings too, because a misspelled environment variable is only a warning but may have caused the
    // error. After a successful start, warnings go to the log instead.
    print_warnings(loaded);
    return fail_with(loaded);
  }
  // The worker has our user, and could otherwise read the token from /proc. This must precede every helper process that
  // stays. A task without a token gains nothing by it, because its control socket tells the worker the gossip key.
  if (loaded.config.role == config::Role::kTask && !loaded.config.trust.token.empty()) reactor::make_undumpable();
  set_audience(loaded);
  if (replaces && !loaded.config.proxy.is_on) {
    return fail_with(Error{config::kExitUsage, "--replace applies only to shoal proxy"});
  }
  // The sidecar gets the same flags as its parent, which has made this check before it changed proxy.dir.
  if (replaces && !start.is_supervised) {
    if (const auto safe = check_replacement(loaded, reload != nullptr); !safe.ok()) return fail_with(safe.error());
  }
  if (!ensure_descriptors(kDescriptorsToRun)) return kExitSystemLimit;
  reactor::relay_remote_output(relay_report(loaded.config.log));
  if (loaded.config.proxy.is_on) {
    if (reload == nullptr) keep_forgotten_lines(loaded.config);
    if (const Result<void> found = find_haproxy(loaded.config); !found.ok()) return fail_with(found.error());
    if (!start.is_supervised) return run_proxy_parent(loaded.config, start.arguments, start.input, replaces);
  }
  const bool is_parent = !loaded.config.haproxy.command.empty() && !start.is_supervised;
  const bool is_task = *loaded.config.role == config::Role::kTask;
  if (is_parent && !is_task) {
    // HAProxy may log to our stdout. It would then clear O_APPEND and overwrite a log file that was opened with `>>`.
    reactor::relay_stdout_file(relay_report(loaded.config.log));
    return run_parent(loaded.config, start.arguments, start.input);
  }
  if (is_task) reactor::give_dynamic_user_a_home();
  config::SettingsFile settings(std::move(loaded), reload);
  if (!is_task) return run_sidecar(settings);
  const std::vector<std::string_view> variables = reactor::environment();
  settings.use_variables({variables.begin(), variables.end()},
                         [&context](std::span<const std::string> others) { return context.load_settings(others); });
  return run_task(settings);
}

int print_proxy_config(config::Loaded loaded) {
  print_warnings(loaded);
  if (!loaded.errors.empty()) return fail_with(loaded);
  if (!loaded.config.proxy.is_on) return fail_with(Error{config::kExitUsage, "--print applies only to shoal proxy"});
  if (const Result<void> found = find_haproxy(loaded.config); !found.ok()) return fail_with(found.error());
  const Result<std::string> text = proxy_config_text(loaded.config);
  return text.ok() ? print(text.value()) : fail_with(text.error());
}

}  // namespace shoal::app
