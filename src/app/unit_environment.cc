#include "app/unit_environment.h"

#include <cerrno>
#include <string_view>
#include <utility>

#include "app/common/host_proxy.h"
#include "base/words.h"
#include "config/environment_file.h"
#include "config/limits.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"
#include "reactor/fs/root_only.h"
#include "reactor/process/subprocess.h"

namespace shoal::app {

UnitEnvironment::UnitEnvironment(const std::string& settings_file) {
  const std::string directory = "/etc/shoal/";
  const std::string base = settings_file.substr(settings_file.rfind('/') + 1);
  const std::size_t suffix = base.rfind(".toml");
  if (suffix == std::string::npos || !reactor::is_same_file(settings_file, directory + base)) return;
  const std::string name = base.substr(0, suffix);
  unit_ = (name == "proxy" || name == "sidecar" ? "shoal-" : "shoal-task@") + name + ".service";
  read(directory + "shoal.env");
  if (name != "shoal") read(directory + name + ".env");
  // The script task-user gives a copy of another unit that unit's variables, and then its own again.
  const Result<std::string> drop_in =
      reactor::read_file("/run/systemd/system/" + unit_ + ".d/00-shoal-user.conf", config::kFileBytesMax);
  for (std::string_view rest = drop_in.ok() ? std::string_view(drop_in.value()) : ""; !rest.empty();) {
    std::string_view line = take_until(rest, '\n');
    if (take_until(line, '-') == "EnvironmentFile=") read(std::string(line));
  }
}

void UnitEnvironment::read(const std::string& path) {
  const Result<std::string> bytes = reactor::read_file(path, config::kFileBytesMax);
  if (!bytes.ok()) {
    const int code = bytes.error().code;
    if (code == ENOENT) return;
    const std::string why = code == EACCES ? "run this command as root" : bytes.error().message;
    return warn(path, "cannot be read, so the check lacks the unit's variables; " + why);
  }
  files_read_.push_back(path);
  config::EnvironmentFile file = config::parse_environment_file(bytes.value());
  const auto place = [&path](std::size_t line) { return path + ":" + std::to_string(line); };
  for (const config::EnvironmentFile::Slip& slip : file.slips) warn(place(slip.line), std::string(slip.text));
  for (auto& [name, variable] : file.variables) variables_[name] = {std::move(variable.value), place(variable.line)};
}

void UnitEnvironment::warn(const std::string& place, const std::string& text) {
  warnings_.push_back({place, {}, place + ": " + text});
}

void UnitEnvironment::add_to(std::vector<std::string>& environment) {
  for (const std::string& own : environment) {
    const std::string name = own.substr(0, own.find('='));
    if (files_read_.empty() || !name.starts_with("SHOAL_") || variables_.contains(name)) continue;
    warn("env " + name, "is set for this command, but not in the unit's files; unset it to check what the unit gets");
  }
  std::vector<std::string> added;
  added.reserve(variables_.size());
  for (const auto& [name, variable] : variables_) added.push_back(name + "=" + variable.value);
  // The unit's own step sets this variable before the proxy starts.
  if (unit_ == "shoal-proxy.service" && !reactor::owner_of(kPostponementFile)) {
    added.push_back(std::string(kProtectionVariable).append("=").append(kProtectionOn));
  }
  reactor::set_variables(environment, added);
}

void UnitEnvironment::locate(config::Problem& problem) const {
  constexpr std::string_view kStart = "env ";
  const auto found =
      problem.place.starts_with(kStart) ? variables_.find(problem.place.substr(kStart.size())) : variables_.end();
  if (found == variables_.end()) return;
  const bool shows_value = !problem.key.empty() && problem.text.find(" = (secret)") == std::string::npos;
  if (shows_value && config::holds_assignment(found->second.value)) {
    problem.text = problem.place + ": the value does not suit " + problem.key +
                   ", and is not shown because it may hold a secret; check its quotes, and write one variable per line";
  }
  problem.text += " (" + found->second.place + ")";
}

void UnitEnvironment::amend(config::Loaded& loaded) const {
  for (config::Problem& problem : loaded.errors) locate(problem);
  for (config::Problem& problem : loaded.warnings) locate(problem);
  loaded.warnings.insert(loaded.warnings.begin(), warnings_.begin(), warnings_.end());
}

bool UnitEnvironment::has_dynamic_user() const {
  if (!reactor::owner_of("/run/systemd/system")) return false;
  reactor::SpawnOptions command;
  command.argv = {"systemctl", "show", "--property=DynamicUser,User", unit_};
  command.env = {"PATH=/usr/bin:/bin:/run/current-system/sw/bin", "LC_ALL=C"};
  command.without_stdin = true;
  const reactor::ProcessResult result = reactor::run_to_end(std::move(command), 5s);
  const auto has = [&result](const char* line) { return ("\n" + result.output).find(line) != std::string::npos; };
  return result.succeeded() && has("\nDynamicUser=yes\n") && !has("\nUser=root\n") && !has("\nUser=0\n");
}

void UnitEnvironment::check_access(config::Loaded& loaded) const {
  if (unit_.empty()) return;
  std::vector<config::Problem> errors;
  for (config::Problem& problem : loaded.errors) {
    const auto says = [&problem](const std::string& words) { return problem.text.find(words) != std::string::npos; };
    const bool is_awaited = says(" /run/credentials/" + unit_ + "/") && says("(ENOENT)");
    if (is_awaited) {
      problem.text = problem.text.substr(0, problem.text.find("(ENOENT)")) +
                     "(ENOENT), so the check is incomplete; make sure that " + unit_ +
                     " has a LoadCredential= of that name, and restart the unit";
    }
    (is_awaited ? loaded.warnings : errors).push_back(std::move(problem));
  }
  loaded.errors = std::move(errors);
  std::vector<std::string_view> closed;
  for (const config::Given& value : loaded.values) {
    const std::string_view key = value.setting->key;
    if ((!key.ends_with("_file") && key != "haproxy.template") || value.words.empty()) continue;
    // Inside the unit, systemd opens these two directories to its user.
    const std::string& path = value.words[0];
    if (path.starts_with("/run/credentials/") || path.starts_with("/var/lib/private/")) continue;
    if (reactor::is_only_for_root(path)) closed.push_back(key);
  }
  if (closed.empty() || !has_dynamic_user()) return;
  for (const std::string_view key : closed) {
    loaded.warn(key, "can be read only by root, and " + unit_ +
                         " has a dynamic user; if it is a secret, add `LoadCredential=NAME:FILE` to the unit, and name "
                         "/run/credentials/" +
                         unit_ + "/NAME here");
  }
}

}  // namespace shoal::app
