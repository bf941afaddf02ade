#include "app/haproxy/file_check.h"

#include <algorithm>
#include <utility>

#include "app/haproxy/haproxy_program.h"
#include "haproxy/config/config_source.h"
#include "reactor/fs/directory.h"
#include "reactor/net/client_stream.h"

namespace shoal::app {
namespace {

std::string base_name(const std::string& path) { return path.substr(path.rfind('/') + 1); }

std::string parent_directory(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string::npos ? "." : path.substr(0, std::max<std::size_t>(slash, 1));
}

/// Unlike realpath(), this also works for a file that does not exist yet.
std::string absolute_path(const std::string& path) {
  return path.starts_with('/') ? path : reactor::real_path(".") + "/" + path;
}

/// Returns true if `haproxy -c` ran to completion and rejected the files. Only then is it worth repeating the check
/// with a different set of files.
bool is_refusal(const reactor::ProcessResult& answer) {
  return answer.status != 0 && !answer.timed_out && !answer.is_missing();
}

}  // namespace

FileCheck::FileSet FileCheck::file_set_of(const ConfigPaths& paths) const {
  const std::string& written = settings_.config_file;
  const std::string name = base_name(written);
  const auto is_its_directory = [&](const std::string& path) {
    return reactor::is_same_file(path, parent_directory(written));
  };
  const auto is_written = [&](const std::string& path) {
    return reactor::is_same_file(path, written) ||
           (base_name(path) == name && is_its_directory(parent_directory(path)));
  };
  FileSet out{.paths = {}, .written = 0, .directory = paths.directory};
  for (const std::string& entry : paths.names) {
    const std::string path = absolute_path(paths.path_of(entry));
    Result<std::vector<std::string>> files = ConfigPaths{{path}}.file_names();
    if (!files.ok()) return {};
    if (is_its_directory(path) && haproxy::is_loaded_from_directory(name) && !reactor::owner_of(written)) {
      std::string future = path;
      future.append("/").append(name);
      files->insert(std::lower_bound(files->begin(), files->end(), future), future);
    }
    out.paths.insert(out.paths.end(), files->begin(), files->end());
  }
  const auto found = std::find_if(out.paths.begin(), out.paths.end(), is_written);
  out.written = static_cast<std::size_t>(found - out.paths.begin());
  return found == out.paths.end() ? FileSet() : out;
}

FileCheck::FileSet FileCheck::own_command_files() const {
  haproxy::CommandLine command = haproxy::parse_command_line(haproxy::haproxy_in_command(settings_.command));
  return file_set_of({std::move(command.paths), "", std::move(command.directory)});
}

/// Returns true if the files and their working directory belong to root, our user or the template's owner. `haproxy -c`
/// executes Lua scripts, so without this check a compromised HAProxy could run code as our user by claiming to load
/// files that it controls.
bool FileCheck::is_trusted(const FileSet& files) const {
  const std::optional<uid_t> author = reactor::owner_of(settings_.template_file);
  const auto is_ours = [&](const std::string& path) {
    const std::optional<uid_t> owner = reactor::owner_of(path);
    return !owner || owner == author || reactor::is_trusted_uid(*owner);
  };
  return is_ours(files.directory) && std::all_of(files.paths.begin(), files.paths.end(), is_ours);
}

FileCheck::FileSet FileCheck::known_files() const {
  if (FileSet files = own_command_files(); !files.paths.empty()) return files;
  FileSet running = file_set_of(running_);
  if (FileSet named = file_set_of({settings_.config_paths}); !named.paths.empty()) return named;
  if (!is_trusted(running)) running.directory.clear();
  return is_trusted(running) ? running : FileSet();
}

bool FileCheck::on_config_read(const LocatedConfig& config) {
  // Ignore files in another container, because they may refer to certificates and scripts that we cannot see.
  ConfigPaths here{config.paths.names, "", reactor::real_path(config.paths.directory)};
  const auto is_here = [&](const std::string& name) {
    return reactor::is_same_file(config.paths.path_of(name), here.path_of(name));
  };
  if (here.names.empty() || !std::all_of(here.names.begin(), here.names.end(), is_here)) return false;
  is_known_unloaded_ = file_set_of(here).paths.empty();
  if (is_known_unloaded_) return false;
  const bool has_relative_name =
      std::any_of(here.names.begin(), here.names.end(), [](const std::string& name) { return !name.starts_with('/'); });
  const bool may_enter = reactor::is_same_file(here.directory + "/.", config.paths.directory);
  if (!may_enter || !(has_relative_name || config.paths.is_directory_certain)) here.directory.clear();
  const bool has_changed = here.names != running_.names || here.directory != running_.directory;
  running_ = std::move(here);
  environment_ = config.environment;
  return has_changed;
}

void FileCheck::start(const std::string& staged, reactor::Subprocess::Done done) {
  staged_ = absolute_path(staged);
  done_ = std::move(done);
  if (const FileSet own = own_command_files(); !own.paths.empty()) {
    return run(own, staged_, [this](const reactor::ProcessResult& answer) { finish(answer); });
  }
  const FileSet files = known_files();
  files.paths.empty() ? check_alone() : check_together(files);
}

/// Checks the new file together with HAProxy's other files. That can fail for reasons unrelated to the new file, such
/// as a certificate that the sidecar may not read. So if the existing configuration fails the check too, the new file
/// only has to pass on its own.
void FileCheck::check_together(const FileSet& files) {
  run(files, staged_, [this, files](const reactor::ProcessResult& refusal) {
    if (!is_refusal(refusal) || files.paths.size() == 1 || loads_template()) return finish(refusal);
    const std::string present = reactor::owner_of(settings_.config_file) ? files.paths[files.written] : "";
    run(files, present, [this, refusal](const reactor::ProcessResult& before) {
      if (!is_refusal(before)) return finish(refusal);
      run({{""}, 0, ""}, staged_, [this, refusal](const auto& alone) { finish(alone.succeeded() ? alone : refusal); });
    });
  });
}

/// Checks the new file on its own, because HAProxy's file list is unknown (HAProxy may not have started yet). On
/// failure, retries with the other files in the same directory, in case HAProxy loads the whole directory.
void FileCheck::check_alone() {
  run({{""}, 0, ""}, staged_, [this](const reactor::ProcessResult& alone) {
    const FileSet files =
        is_refusal(alone) && !is_known_unloaded_ ? file_set_of({{parent_directory(settings_.config_file)}}) : FileSet();
    if (files.paths.size() < 2 || !is_trusted(files)) return finish(alone);
    run(files, staged_, [this, alone](const auto& together) { finish(together.succeeded() ? together : alone); });
  });
}

/// Runs `haproxy -c` on `files`, with the path `written` in place of haproxy.config_file. If `written` is empty,
/// haproxy.config_file is left out.
void FileCheck::run(const FileSet& files, const std::string& written, reactor::Subprocess::Done done) {
  const std::span<const std::string> own = haproxy::haproxy_in_command(settings_.command);
  haproxy::ConfigCheck check{.program = own.empty() ? "haproxy" : own.front(), .directory = files.directory};
  for (std::size_t i = 0; i < files.paths.size(); ++i) {
    const std::string& path = i == files.written ? written : files.paths[i];
    if (!path.empty()) check.files.push_back(path);
  }
  if (const Result<ConfigFiles> read = ConfigFiles::read({check.files}); read.ok()) {
    check.variables = haproxy::variables_for_check(read.value().files, environment_.variables);
  }
  start_config_check(command_, check, std::move(done));
}

std::string FileCheck::reason_of(const reactor::ProcessResult& answer, const std::string& staged,
                                 const haproxy::RenderedConfig& rendered) const {
  if (answer.is_missing()) return answer.output;
  std::string reason = haproxy::summarize_alerts(answer.output, staged, settings_.template_file, rendered);
  if (reason.empty()) reason = "`haproxy -c` exited with status " + std::to_string(answer.status);
  if (answer.output.find("(no listener)") != std::string::npos) reason += ": the configuration has no `bind`";
  if (answer.timed_out) reason = "`haproxy -c` timed out after 30 s";
  if (answer.status == 0 || !loads_template()) return reason;
  return "HAProxy loads haproxy.template too; give it a name that does not end in .cfg, or move it: " + reason;
}

haproxy::Configuration FileCheck::configuration_with(const std::string& text) const {
  const FileSet known = known_files();
  std::vector<haproxy::ConfigFile> files;
  for (std::size_t i = 0; i < std::max<std::size_t>(known.paths.size(), 1); ++i) {
    if (i == known.written) {
      files.push_back({settings_.template_file, text});
    } else if (Result<ConfigFiles> read = ConfigFiles::read({{known.paths[i]}}); read.ok()) {
      files.push_back(std::move(read->files.front()));
    }
  }
  return haproxy::Configuration::read(files, environment_);
}

bool FileCheck::loads_template() const {
  const FileSet known = known_files();
  return std::any_of(known.paths.begin(), known.paths.end(),
                     [this](const std::string& path) { return reactor::is_same_file(path, settings_.template_file); });
}

}  // namespace shoal::app
