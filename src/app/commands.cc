#include "app/commands.h"

#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <functional>
#include <new>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "app/cli/control_client.h"
#include "app/cli/install_command.h"
#include "app/cli/look_commands.h"
#include "app/cli/rollout_command.h"
#include "app/cli/routes_command.h"
#include "app/commit.h"
#include "app/common/process.h"
#include "app/common/process_limits.h"
#include "app/common/settings_input.h"
#include "app/doctor/doctor.h"
#include "app/doctor/doctor_diff.h"
#include "app/etcd/etcd_files.h"
#include "app/etcd/etcd_tls.h"
#include "app/gossip/gossip_driver.h"
#include "app/gossip/gossip_keys.h"
#include "app/haproxy/file_preflight.h"
#include "app/keeper/proxy_lock.h"
#include "app/keeper/supervised_app.h"
#include "app/observer/observer.h"
#include "app/proxy/proxy_setup.h"
#include "app/sidecar/sidecar_app.h"
#include "app/task/task_app.h"
#include "base/base64.h"
#include "base/safe_text.h"
#include "config/cli.h"
#include "config/ipv6_only.h"
#include "config/limits.h"
#include "config/load.h"
#include "config/report.h"
#include "config/settings_file.h"
#include "config/text.h"
#include "gossip/own_address.h"
#include "reactor/fs/output_relay.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/process/crash_report.h"
#include "reactor/process/process_info.h"
#include "reactor/system.h"

#ifndef SHOAL_VERSION
#define SHOAL_VERSION "unknown"
#endif

namespace shoal::app {
namespace {

using config::Command;

/// 0, or 69 when stdout cannot take it (a full disk, a closed pipe): a cut answer must not look whole.
int print_exactly(const std::string& text) {
  const bool written = std::fwrite(text.data(), 1, text.size(), stdout) == text.size() && std::fflush(stdout) == 0;
  if (written) return 0;
  std::fprintf(stderr, "shoal: cannot write to stdout: %s\n", std::strerror(errno));
  return kExitUnavailable;
}

/// Also for JSON that an older shoal wrote. ESC is left for colours: `plain_text` and JSON never let one through.
int print(const std::string& raw) { return print_exactly(escape_unsafe(raw, "\n\t\x1b")); }

void print_problem(const char* kind, const std::string& text) {
  std::fprintf(stderr, "shoal: %s%s\n", kind, escape_unsafe(config::with_bounded_lines(text), "\n").c_str());
}

std::string own_hostname() {
  char name[256] = {};
  return gethostname(name, sizeof name - 1) == 0 ? std::string(name) : std::string();
}

/// Five hex digits that differ at each start: a name that comes back must not be taken for its former bearer.
std::string random_hex() {
  std::uint32_t number = 0;
  if (getrandom(&number, sizeof number, GRND_NONBLOCK) != static_cast<ssize_t>(sizeof number)) {
    number = static_cast<std::uint32_t>(getpid()) * 2654435761U;
  }
  char text[16];
  std::snprintf(text, sizeof text, "%05x", number & 0xfffffU);
  return text;
}

std::string compiler() {
#if defined(__clang__)
  return "clang " __clang_version__;
#elif defined(__GNUC__)
  return "gcc " __VERSION__;
#else
  return "unknown";
#endif
}

std::string architecture() {
#if defined(__x86_64__)
  return "x86_64";
#elif defined(__aarch64__)
  return "aarch64";
#else
  return "other";
#endif
}

int print_version(bool json) {
  std::vector<std::string> features = {"sidecar", "task", "proxy"};
  if (tls::is_built_in()) features.emplace_back("tls");
  std::string list;
  for (const std::string& feature : features)
    list += (list.empty() ? "" : json ? "," : " ") + (json ? config::in_quotes(feature) : feature);
  const std::string build_id(reactor::build_id().view());
  if (json) {
    return print("{\"name\":\"shoal\",\"version\":" + config::in_quotes(SHOAL_VERSION) +
                 ",\"commit\":" + config::in_quotes(source_commit()) + ",\"build_id\":" + config::in_quotes(build_id) +
                 ",\"compiler\":" + config::in_quotes(compiler()) +
                 ",\"architecture\":" + config::in_quotes(architecture()) + ",\"features\":[" + list +
                 "],\"tls\":" + config::in_quotes(tls::description()) + "}\n");
  }
  return print("shoal " SHOAL_VERSION "\ncompiler: " + compiler() + "\narchitecture: " + architecture() +
               "\nfeatures: " + list + "\ncommit: " + source_commit() + "\nbuild id: " + build_id +
               "\ntls: " + tls::description() + "\n");
}

/// On the line of the setting that it begins with.
config::Problem etcd_problem(const config::Loaded& loaded, const std::string& what) {
  const std::string key = what.substr(0, what.find(' '));
  for (const config::Given& given : loaded.values) {
    if (given.setting->key != key) continue;
    const std::string place = to_text(given.origin);
    return {place, key, place + ": " + what};
  }
  return {{}, key, what};
}

void fit_defaults_to_host(config::Loaded& loaded) {
  const auto all = reactor::interfaces();
  if (!all.ok() || !gossip::is_ipv6_only(all.value())) return;
  const auto is_v4_loopback = [](const Interface& one) { return one.addr.is_v4() && one.addr.is_loopback(); };
  config::default_to_ipv6(loaded, std::any_of(all.value().begin(), all.value().end(), is_v4_loopback));
}

config::Loaded load_settings(const Command& command, std::span<const std::string> environment, SettingsInput& input) {
  config::Sources sources;
  sources.file_name = command.file;
  sources.environment = environment;
  sources.flags = command.flags;
  sources.role = command.role;
  sources.role_needed = command.kind == Command::Kind::kRun;
  sources.is_root = geteuid() == 0;
  sources.hostname = own_hostname();
  static const std::string hex = random_hex();  // The same name when the settings are read anew.
  sources.random_hex = hex;
  config::Loaded loaded = input.load(std::move(sources));
  if (loaded.errors.empty() && loaded.config.proxy.is_on) name_proxy_files(loaded);
  if (loaded.errors.empty()) {
    if (command.kind == Command::Kind::kRun) fit_defaults_to_host(loaded);
    // Only here are both the wire's form and the operator's place of the value known, and files at hand.
    for (const config::Given& given : loaded.values) {
      Result<void> good;
      if (given.setting->key == "node.tags") good = check_tags(loaded.config.node.tags);
      // Who only asks a running shoal has no need of its keys.
      if (given.setting->key == "gossip.keyring_file" && !config::asks_running(command.kind)) {
        if (const auto keys = load_gossip_keys(loaded.config.gossip); !keys.ok()) good = keys.error();
      }
      if (!good.ok()) loaded.errors.push_back(config::problem_with(given, good.error().message));
    }
    if (!loaded.config.etcd.endpoints.empty() && !config::asks_running(command.kind)) {
      if (const auto good = check_etcd_files(loaded.config.etcd); !good.ok())
        loaded.errors.push_back(etcd_problem(loaded, good.error().message));
      for (const std::string& text : etcd_certificate_warnings(loaded.config.etcd)) {
        loaded.warnings.push_back(etcd_problem(loaded, text));
        loaded.config.warnings.push_back(loaded.warnings.back().text);
      }
    }
  }
  return loaded;
}

int fail_with(const config::Loaded& loaded) {
  for (const config::Problem& error : loaded.errors) print_problem("", error.text);
  return config::kExitBadSettings;
}

void print_warnings(const config::Loaded& loaded) {
  for (const config::Problem& warning : loaded.warnings) print_problem("warning: ", warning.text);
}

int check(const Command& command, config::Loaded loaded) {
  if (loaded.errors.empty()) loaded.config.proxy.is_on ? check_proxy(loaded) : check_written_file(loaded);
  const int code = loaded.errors.empty() ? 0 : config::kExitBadSettings;
  if (command.json) {
    const int printed = print(config::check_json(loaded));
    return code != 0 ? code : printed;
  }
  print_warnings(loaded);
  if (code != 0) return fail_with(loaded);
  return print("settings are good\n");
}

int print_values(const Command& command, const config::Loaded& loaded) {
  print_warnings(loaded);
  if (!loaded.errors.empty()) return fail_with(loaded);
  return print(command.json ? config::values_json(loaded) : config::values_text(loaded));
}

int run_parent(const config::Config& config, std::vector<std::string> arguments, const SettingsInput& input,
               reactor::AppendFile* lock = nullptr) {
  const Result<reactor::OwnedFd> settings = input.hand_over(arguments);
  if (settings.ok()) return run_supervised(config, arguments, settings.value().get(), lock);
  print_problem(
      "", "cannot keep the settings for the sidecar: " + settings.error().message + "; name a regular file after -c");
  return kExitUnavailable;
}

int fail_with(const Error& error) {
  print_problem("", error.message);
  return error.code;
}

int run_proxy_parent(const config::Config& config, std::vector<std::string> arguments, const SettingsInput& input,
                     bool replaces) {
  if (config.proxy.access_log) reactor::relay_appended_stdout();
  reactor::AppendFile lock;
  const auto take_lock = [&](const std::string& path) { return lock_proxy_directory(config, path, replaces, lock); };
  if (const Result<void> prepared = prepare_proxy(config, take_lock); !prepared.ok()) {
    return fail_with(prepared.error());
  }
  lock.keep_only_lock();
  const int code = run_parent(config, std::move(arguments), input, &lock);
  const std::vector<std::string> problems = code == 1 ? port_problems(config) : std::vector<std::string>();
  for (const std::string& problem : problems) print_problem("", problem);
  return problems.empty() ? code : kExitUnavailable;
}

int print_proxy_config(config::Loaded loaded) {
  print_warnings(loaded);
  if (!loaded.errors.empty()) return fail_with(loaded);
  if (!loaded.config.proxy.is_on) return fail_with(Error{config::kExitUsage, "--print applies only to shoal proxy"});
  if (const Result<void> found = find_haproxy(loaded.config); !found.ok()) return fail_with(found.error());
  const Result<std::string> text = proxy_config_text(loaded.config);
  return text.ok() ? print(text.value()) : fail_with(text.error());
}

/// `load`: reads all settings again; null without a file.
int run(config::Loaded loaded, const std::function<config::Loaded()>& load, const std::vector<std::string>& arguments,
        const SettingsInput& input, bool is_supervised, bool replaces) {
  if (!loaded.errors.empty()) {
    // A mistyped variable is only a warning, but may well be the cause of the error. A run that starts logs them
    // itself.
    print_warnings(loaded);
    return fail_with(loaded);
  }
  if (replaces && !loaded.config.proxy.is_on) {
    return fail_with(Error{config::kExitUsage, "--replace applies only to shoal proxy"});
  }
  if (replaces) {
    if (const auto safe = check_replacement(loaded.config, load != nullptr); !safe.ok()) return fail_with(safe.error());
  }
  if (!ensure_descriptors(kDescriptorsToRun)) return kExitSystemLimit;
  reactor::relay_remote_output();
  if (loaded.config.proxy.is_on) {
    if (const Result<void> found = find_haproxy(loaded.config); !found.ok()) return fail_with(found.error());
    if (!is_supervised) return run_proxy_parent(loaded.config, arguments, input, replaces);
  }
  const bool is_parent = !loaded.config.haproxy.command.empty() && !is_supervised;
  const bool is_task = *loaded.config.role == config::Role::kTask;
  if (is_parent && !is_task) {
    reactor::relay_appended_stdout();  // The shipped haproxy.cfg logs there.
    return run_parent(loaded.config, arguments, input);
  }
  config::SettingsFile settings(std::move(loaded), load);
  return is_task ? run_task(settings) : run_sidecar(settings);
}

int print_new_key(bool json) {
  std::uint8_t key[32];
  reactor::fill_with_entropy(key);
  std::uint8_t memory[base64_size(sizeof key)];
  ByteWriter text(memory);
  base64_encode(text, key);
  const std::string line(as_text(text.written()));
  return print(json ? "{\"key\":" + config::in_quotes(line) + "}\n" : line + "\n");
}

/// Those who read it elsewhere than on a terminal would see the codes; https://no-color.org has a variable for the
/// rest.
bool shows_colours() {
  const auto is_set = [](const char* name) { return !reactor::environment_variable(name).value_or("").empty(); };
  return reactor::is_terminal(STDOUT_FILENO) && !is_set("NO_COLOR") &&
         reactor::environment_variable("TERM").value_or("dumb") != "dumb";
}

/// Returns true if the settings lead to a cluster, and no shoal runs here that the command could ask instead.
bool falls_back_to_cluster(const config::Loaded& loaded) {
  return loaded.config.control.kind == config::Control::Kind::kAuto && knows_cluster(loaded.config) &&
         control_sockets_here(loaded).empty();
}

/// Where the command line names a cluster, or the settings do and no shoal runs here, `loaded` names the observer.
Observer::Failure observe_if_needed(const Command& command, config::Loaded& loaded, Observer& observer) {
  if (!config::is_about_cluster(command.kind)) return {};
  if (names_cluster(loaded)) return observer.start(loaded, command.kind);
  if (!falls_back_to_cluster(loaded)) return {};
  Observer::Failure failure = observer.start(loaded, command.kind);
  if (failure.exit_code == 0) return {};
  // What the command has always answered here, and then why the cluster was of no use.
  if (const auto none = choose_control_socket(loaded, true).failure) {
    failure.errors.insert(failure.errors.begin(), none->errors.begin(), none->errors.end());
  }
  return {kExitUnavailable, std::move(failure.errors)};
}

int print_outcome(const ControlOutcome& outcome) {
  const int printed = outcome.out.empty() ? 0 : print(outcome.out);
  for (const std::string& error : outcome.errors) print_problem("", error);
  return outcome.exit_code != 0 ? outcome.exit_code : printed;
}

/// `patch` needs the files' own bytes; a terminal must not get them.
int print_diff(const ControlOutcome& diff) {
  const int printed = print_exactly(reactor::is_terminal(STDOUT_FILENO) ? escape_unsafe(diff.out, "\n\t") : diff.out);
  for (const std::string& error : diff.errors) print_problem("", error);
  return printed != 0 ? printed : diff.exit_code;
}

/// Settings that describe a shoal of this host are checked here even while it is down, as are HAProxy's files.
int examine(const Command& command, config::Loaded& loaded) {
  if (command.diff) {
    if (!loaded.errors.empty()) return fail_with(loaded);
    if (names_cluster(loaded)) print_problem("", "note: --diff reads this host's files, and asks no cluster");
    return print_diff(run_doctor_diff(command, loaded));
  }
  Observer observer;
  Observer::Failure failure;
  if (loaded.errors.empty() && command.paths.empty() &&
      (names_cluster(loaded) || (!describes_local_shoal(loaded) && falls_back_to_cluster(loaded)))) {
    failure = observer.start(loaded, command.kind);
  }
  const ControlOutcome found =
      observer.is_started() ? run_doctor_in_cluster(command, loaded) : run_doctor(command, loaded, failure.errors);
  const int printed = print(found.out);
  for (const std::string& error : found.errors) print_problem("", error);
  return printed != 0 ? printed : found.exit_code;
}

int ask(const Command& asked, config::Loaded loaded) {
  if (!ensure_descriptors(kDescriptorsToAsk)) return asked.kind == Command::Kind::kHealth ? 1 : kExitSystemLimit;
  Command command = asked;
  command.has_colours = shows_colours();
  if (command.kind == Command::Kind::kDoctor) return examine(command, loaded);
  if (!loaded.errors.empty()) {
    const int code = fail_with(loaded);
    return command.kind == Command::Kind::kHealth ? 1 : code;  // Container platforms know 0 and 1 alone.
  }
  for (const std::string& note : command.notes) print_problem("", "note: " + note);
  Observer observer;
  if (const Observer::Failure failure = observe_if_needed(command, loaded, observer); failure.exit_code != 0) {
    for (const std::string& error : failure.errors) print_problem("", error);
    return failure.exit_code;
  }
  if (command.kind == Command::Kind::kRollout) return print_outcome(run_rollout(command, loaded, print));
  if (command.kind == Command::Kind::kRoutes && observer.is_started()) {
    return print_outcome(run_routes_in_cluster(command, loaded.config.control.socket));
  }
  const auto warn = [](const std::string& error) { print_problem("", error); };
  if (command.follow) return print_outcome(go_on(command, loaded, print, warn));
  return print_outcome(run_control_command(command, loaded, STDIN_FILENO));
}

}  // namespace

int run_command(int argc, char** argv, char** environment) {
  reactor::fill_standard_descriptors();
  reactor::report_crashes(SHOAL_VERSION, source_commit());
  std::set_new_handler(&exit_out_of_memory);
  std::vector<std::string> arguments(argv + (argc > 0 ? 1 : 0), argv + argc);
  const bool is_supervised = !arguments.empty() && arguments[0] == kSupervisedMark;
  SettingsInput input;
  if (is_supervised) {
    reactor::set_process_name("shoal");  // Else ps would show the path that we were executed by.
    arguments.erase(arguments.begin());
    input.take_over(arguments);
  }
  std::vector<std::string> variables;
  for (char** variable = environment; variable != nullptr && *variable != nullptr; ++variable) {
    variables.emplace_back(*variable);
  }
  const auto parsed = config::parse_command_line(arguments);
  if (const auto* error = std::get_if<config::UsageError>(&parsed)) {
    print_problem("", error->message);
    if (error->exit_code == config::kExitUsage) std::fprintf(stderr, "Try `shoal --help`.\n");
    return error->exit_code;
  }
  const Command& command = *std::get_if<Command>(&parsed);
  switch (command.kind) {
    case Command::Kind::kHelp: return print(config::help_text(command.help_topic));
    case Command::Kind::kVersion: return print_version(command.json);
    case Command::Kind::kConfigReference:
      return print(command.json ? config::reference_json() : config::reference_markdown());
    case Command::Kind::kConfigCheck: return check(command, load_settings(command, variables, input));
    case Command::Kind::kConfigPrint: return print_values(command, load_settings(command, variables, input));
    case Command::Kind::kKeygen: return print_new_key(command.json);
    case Command::Kind::kInstall: return print_outcome(install_program(command.subject, command.json));
    case Command::Kind::kHealth:
    case Command::Kind::kStatus:
    case Command::Kind::kMembers:
    case Command::Kind::kServers:
    case Command::Kind::kEvents:
    case Command::Kind::kExplain:
    case Command::Kind::kDoctor:
    case Command::Kind::kKeysList:
    case Command::Kind::kKeysInstall:
    case Command::Kind::kKeysUse:
    case Command::Kind::kKeysRemove:
    case Command::Kind::kForceLeave:
    case Command::Kind::kEvent:
    case Command::Kind::kWeight:
    case Command::Kind::kWait:
    case Command::Kind::kShare:
    case Command::Kind::kRollout:
    case Command::Kind::kRoutes:
    case Command::Kind::kSteer:
      if (command.kind == Command::Kind::kDoctor && !command.diff) reactor::guard_against_stalls();
      return ask(command, load_settings(command, variables, input));
    case Command::Kind::kRun: {
      const auto load = [&] { return load_settings(command, variables, input); };
      if (command.prints_config) return print_proxy_config(load());
      return run(load(), command.file.empty() ? std::function<config::Loaded()>() : load, arguments, input,
                 is_supervised, command.replaces);
    }
  }
  SHOAL_UNREACHABLE();
}

}  // namespace shoal::app
