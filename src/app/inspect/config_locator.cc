#include "app/inspect/config_locator.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "haproxy/config/config_source.h"
#include "haproxy/versions.h"
#include "haproxy/words.h"
#include "reactor/fs/directory.h"
#include "reactor/process/process_info.h"

namespace shoal::app {
namespace {

constexpr std::size_t kMaxConfigBytes = std::size_t{32} << 20U;
constexpr std::size_t kMaxDirectoryEntries = 65536;
constexpr int kMaxChrootDepth = 16;

std::string proc_path(pid_t pid, const char* name) { return "/proc/" + std::to_string(pid) + "/" + name; }

/// Returns the process's pid in each pid namespace, from ours down to its own, or nothing if the process is not
/// visible.
std::vector<std::string> namespace_pids(pid_t pid) {
  constexpr std::string_view kKey = "\nNSpid:";
  const std::string status = reactor::text_of(pid, "status");
  if (status.empty()) return {};
  const std::size_t key = status.find(kKey);
  if (key == std::string::npos) return {std::to_string(pid)};
  const std::string_view rest = std::string_view(status).substr(key + kKey.size());
  return haproxy::split_list(rest.substr(0, rest.find('\n')), '\t');
}

/// Parses the process's command line. Returns an empty result if the process cannot be an HAProxy that loaded `files`.
haproxy::CommandLine command_line_of(pid_t pid, std::span<const std::string> files) {
  const std::vector<std::string> words = haproxy::split_list(reactor::text_of(pid, "cmdline"), '\0');
  if (words.empty() || (files.empty() && haproxy::haproxy_in_command(words).empty())) return {};
  haproxy::CommandLine out = haproxy::parse_command_line(std::span(words).subspan(1));
  const auto is_named = [&](const std::string& file) { return haproxy::is_among_paths(file, out.paths); };
  return std::all_of(files.begin(), files.end(), is_named) ? out : haproxy::CommandLine();
}

struct VisibleProcess {
  pid_t pid = 0;  // The pid is 0 if the process is not visible to us.
  pid_t master = 0;
  haproxy::CommandLine command;
  // This is true if HAProxy is in our pid namespace, and so probably in our container. It can be true even if /proc
  // hides the process.
  bool shares_our_pids = false;
};

/// Finds HAProxy's process in our pid namespace. The pid from `show info` must be verified, because it belongs to
/// HAProxy's namespace and may identify an unrelated process in ours.
VisibleProcess find_process(const RunningHaproxy& running, std::span<const std::string> files) {
  VisibleProcess out;
  if (running.listener == 0) return out;
  const bool is_nested = running.listener && namespace_pids(*running.listener).size() > 1;
  std::vector<pid_t> candidates = {static_cast<pid_t>(running.report.info.pid)};
  if (is_nested) {
    candidates = reactor::children_of(*running.listener);
    candidates.push_back(*running.listener);
  }
  for (const pid_t pid : candidates) {
    const std::vector<std::string> pids = namespace_pids(pid);
    if (pids.empty() || pids.back() != std::to_string(running.report.info.pid)) continue;
    out.command = command_line_of(pid, files);
    if (out.command.paths.empty()) continue;
    out.pid = pid;
    const pid_t parent = reactor::parent_of(pid);
    if (reactor::text_of(parent, "comm") == reactor::text_of(pid, "comm")) out.master = parent;
    break;
  }
  const bool is_hidden = out.pid == 0 && running.listener && namespace_pids(candidates.front()).empty();
  out.shares_our_pids = !is_nested && (out.pid != 0 || is_hidden);
  return out;
}

/// Returns a /proc path to the root directory that the process had before `chroot`, or "" if it is inaccessible.
std::string root_of(const VisibleProcess& process) {
  if (process.pid == 0) return {};
  if (std::string root = proc_path(process.master, "root"); reactor::owner_of(root)) return root;
  std::string root = proc_path(process.pid, "root");
  for (int i = 0; i < kMaxChrootDepth && reactor::owner_of(root); ++i) {
    if (reactor::is_same_file(root, root + "/..")) return root;
    root += "/..";
  }
  return {};
}

/// Returns the working directory that HAProxy had when it read its files, or an empty string if that is unknown.
std::string directory_of(const VisibleProcess& process, const std::string& root, const haproxy::ProcessReport& report) {
  if (std::string cwd = proc_path(process.master, "cwd"); reactor::owner_of(cwd)) return cwd;
  // HAProxy's `chroot` also changes its working directory, so /proc/PID/cwd is usable only if there was no chroot.
  // Usually a changed /proc/PID/root reveals a chroot. But `chroot /`, which HAProxy 3.4 recommends over no chroot,
  // leaves the root as it was and still moves the working directory to "/". We assume that case if the working
  // directory is "/" and a relative configuration path does not exist there.
  std::string cwd = proc_path(process.pid, "cwd");
  const auto is_missing = [&](const std::string& path) {
    return path[0] != '/' && !reactor::owner_of(cwd + "/" + path);
  };
  const std::vector<std::string>& paths = process.command.paths;
  const bool has_moved = reactor::is_same_file(root, cwd) && std::any_of(paths.begin(), paths.end(), is_missing);
  if (reactor::is_same_file(root, proc_path(process.pid, "root")) && !has_moved) return cwd;
  const std::string& change = process.command.directory;
  if (change.starts_with('/')) return root + change;
  const std::string started_in(report.variable("PWD"));
  return started_in.starts_with('/') ? root + started_in + "/" + change : "";
}

/// Returns the paths in haproxy.command. They need no translation, because HAProxy inherits shoal's working directory.
ConfigPaths paths_of_own_command(const config::Haproxy& settings) {
  const std::span<const std::string> command = haproxy::haproxy_in_command(settings.command);
  haproxy::CommandLine parsed = haproxy::parse_command_line(command);
  return {std::move(parsed.paths), "", std::move(parsed.directory)};
}

class Locator {
 public:
  Locator(const RunningHaproxy& running, const config::Haproxy& settings)
      : report_(running.report),
        settings_(settings),
        files_(haproxy::split_list(report_.variable("HAPROXY_CFGFILES"), ';')),
        process_(find_process(running, files_)) {}

  LocatedConfig locate() {
    std::string wrong_setting;
    LocatedConfig named;
    if (!settings_.config_paths.empty()) {
      if (try_paths({settings_.config_paths}, false) && tolerated_.empty()) return std::move(out_);
      named = std::exchange(out_, {});
      wrong_setting = "haproxy.config_paths: " + (named.is_found() ? tolerated_ : named.problem);
    }
    discover();
    // If `named` was found, the files in haproxy.config_paths lack some backends that HAProxy runs. Either those
    // backends were added at run time, or the setting names the wrong files. Trust the setting unless discover() has
    // found files that define more backends.
    if (named.is_found() && (!out_.is_found() || count_backends(out_) <= count_backends(named))) return named;
    // With several HAProxies, a mismatch is no error, because haproxy.config_paths may describe a different HAProxy.
    if (out_.is_found()) out_.problem = settings_.sockets.size() > 1 ? "" : wrong_setting;
    if (!out_.is_found() && !wrong_setting.empty()) out_.problem = wrong_setting;
    return std::move(out_);
  }

 private:
  void discover() {
    const std::string root = root_of(process_);
    const std::vector<std::string>& named = process_.pid == 0 ? files_ : process_.command.paths;
    ConfigPaths paths{files_.empty() ? named : files_, root, directory_of(process_, root, report_)};
    paths.is_directory_certain = paths.directory.starts_with("/proc/") && paths.directory.ends_with("/cwd");
    const bool is_relative = std::any_of(named.begin(), named.end(), [](const auto& name) { return name[0] != '/'; });
    if (named.empty()) {
      out_.problem = "HAProxy's process cannot be seen from here, and its socket does not name its files";
    } else if (is_relative && paths.directory.empty()) {
      out_.problem = "HAProxy names its files by relative paths, and its working directory cannot be seen from here";
    } else if (try_paths(paths, !root.empty() && (!is_relative || paths.is_directory_certain))) {
      out_.paths.names = named;
      const auto is_written = [&](const std::string& name) {
        return reactor::is_same_file(name, settings_.config_file);
      };
      out_.is_guess =
          root.empty() && !process_.shares_our_pids && std::none_of(files_.begin(), files_.end(), is_written);
      return;
    }
    const std::string problem = out_.problem;
    const ConfigPaths own = paths_of_own_command(settings_);
    if (!own.names.empty() && try_paths(own, false)) return;
    // Finally try the file that shoal generates, which HAProxy may see under a different path.
    if (!settings_.config_file.empty() && files_.size() == 1 && try_paths({{settings_.config_file}}, false)) return;
    out_.problem = problem;
  }

  /// Reads the files into `out_`, and returns true on success. Their backends must match the running HAProxy's, unless
  /// `is_certain` states that these are known to be the files that HAProxy opened.
  bool try_paths(const ConfigPaths& paths, bool is_certain) {
    Result<ConfigFiles> read = ConfigFiles::read(paths);
    if (!read.ok()) {
      out_.problem = read.error().message;
      return false;
    }
    LocatedConfig found{paths, std::move(read.value()), {}, {}, false, {}};
    found.environment = environment_for(found.loaded);
    for (std::size_t i = 0; i < found.loaded.files.size(); ++i) {
      const std::string& name = found.loaded.files[i].name;
      const auto changed_sec = static_cast<std::uint64_t>(found.loaded.marks[i].changed_ns / 1'000'000'000);
      const bool is_younger = report_.info.start_time_sec != 0 && changed_sec > report_.info.start_time_sec;
      if (is_younger && !reactor::is_same_file(paths.path_of(name), settings_.config_file)) found.edited_file = name;
    }
    // Some HAProxy versions can add backends at run time, so the right files may lack some backends. Do not assume this
    // if HAProxy may be in another container, because we have then more likely read an unrelated local file of the same
    // name.
    const bool may_be_added = haproxy::traits_of(report_.info.version).adds_backends &&
                              (process_.shares_our_pids || paths.names == settings_.config_paths);
    const std::string problem = is_certain ? "" : mismatch_of(found, false);
    if (!problem.empty() && !(may_be_added && mismatch_of(found, true).empty())) {
      out_.problem = problem;
      return false;
    }
    tolerated_ = problem;
    out_ = std::move(found);
    return true;
  }

  /// Describes how the backends in `found` differ from the running HAProxy's. Returns an empty string if they match.
  [[nodiscard]] std::string mismatch_of(const LocatedConfig& found, bool may_be_added) const {
    const std::string mismatch =
        report_.backends ? haproxy::backend_mismatch(found.parse(), *report_.backends, may_be_added) : "";
    if (mismatch.empty()) return {};
    return found.loaded.summary() + " is not what HAProxy runs" +
           (found.edited_file.empty() ? ": " : ", perhaps because it was edited since: ") + mismatch;
  }

  static std::ptrdiff_t count_backends(const LocatedConfig& located) {
    const haproxy::Configuration config = located.parse();
    return std::count_if(config.sections().begin(), config.sections().end(),
                         [](const haproxy::ConfigSection& section) { return section.is_backend(); });
  }

  [[nodiscard]] haproxy::ConfigEnvironment environment_for(const ConfigFiles& loaded) const {
    std::vector<std::string> variables;
    if (process_.pid != 0) variables = haproxy::split_list(reactor::text_of(process_.pid, "environ"), '\0');
    const bool is_from_socket = variables.empty();
    if (is_from_socket) variables = report_.variables;
    if (const std::string_view peer = report_.variable("HAPROXY_LOCALPEER"); !peer.empty()) {
      variables.insert(variables.begin(), "HAPROXY_LOCALPEER=" + std::string(peer));
    }
    const bool is_known = !variables.empty();
    // If shoal generates the file, keep all variables, because a later edit of the template may use any of them.
    if (settings_.config_file.empty()) variables = haproxy::variables_named_in(loaded.files, variables);
    return {std::string(report_.info.version.view()), std::move(variables), is_known, is_from_socket,
            process_.master != 0 || !report_.variable("HAPROXY_MWORKER").empty()};
  }

  const haproxy::ProcessReport& report_;
  const config::Haproxy& settings_;
  const std::vector<std::string> files_;  // Lists the files that HAProxy reports having loaded, if it reports any.
  const VisibleProcess process_;
  LocatedConfig out_;
  // Describes a mismatch in `out_` that was tolerated because HAProxy can add backends at run time.
  std::string tolerated_;
};

}  // namespace

std::string ConfigPaths::path_of(const std::string& name) const {
  if (name.starts_with('/')) return root + name;
  return directory.empty() ? name : directory + "/" + name;
}

Result<std::vector<std::string>> ConfigPaths::file_names() const {
  std::vector<std::string> out;
  for (const std::string& name : names) {
    Result<std::vector<std::string>> entries = reactor::regular_files_in(path_of(name), kMaxDirectoryEntries);
    if (!entries.ok()) {
      if (entries.error().code != ENOTDIR && reactor::owner_of(path_of(name))) return entries.error();
      out.push_back(name);  // Keep a missing file too, because reading it later gives a precise error.
      continue;
    }
    std::sort(entries->begin(), entries->end());
    const std::string prefix = name + "/";
    for (const std::string& entry : entries.value()) {
      if (haproxy::is_loaded_from_directory(entry)) out.push_back(prefix + entry);
    }
  }
  return out;
}

Result<ConfigFiles> ConfigFiles::read(const ConfigPaths& paths) {
  const Result<std::vector<std::string>> names = paths.file_names();
  if (!names.ok()) return names.error();
  if (names.value().empty())
    return Error{ENOENT, "there is no *.cfg" + (paths.names.empty() ? "" : " in " + paths.names.front())};
  ConfigFiles out;
  std::size_t bytes_left = kMaxConfigBytes;
  for (const std::string& name : names.value()) {
    // These paths would refer to our own file descriptors, not to HAProxy's.
    if (name == "/dev/stdin" || name.starts_with("/dev/fd/") || name.starts_with("/proc/self/")) {
      return Error{EINVAL, "HAProxy has read its configuration from the descriptor " + name};
    }
    out.marks.push_back(reactor::mark_of(paths.path_of(name)));
    Result<std::string> text = reactor::read_file(paths.path_of(name), bytes_left);
    if (!text.ok()) return text.error();
    bytes_left -= text->size();
    text->shrink_to_fit();
    out.files.push_back({name, std::move(text.value())});
  }
  return out;
}

std::string ConfigFiles::summary() const {
  return files.front().name + (files.size() == 1 ? "" : " and " + std::to_string(files.size() - 1) + " more");
}

LocatedConfig locate_config(const RunningHaproxy& running, const config::Haproxy& settings) {
  return Locator(running, settings).locate();
}

LocatedConfig locate_config(const config::Haproxy& settings) {
  LocatedConfig out;
  out.paths = settings.config_paths.empty() ? paths_of_own_command(settings) : ConfigPaths{settings.config_paths};
  out.environment.is_known = false;
  if (out.paths.names.empty()) return out;
  Result<ConfigFiles> read = ConfigFiles::read(out.paths);
  if (read.ok()) {
    out.loaded = std::move(read.value());
  } else {
    out.problem = read.error().message;
  }
  return out;
}

}  // namespace shoal::app
