#include "app/inspect/config_check.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "doctor/config_findings.h"
#include "haproxy/config/config_source.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/file.h"

namespace shoal::app {
namespace {

class ScriptsOnDisk final : public doctor::ScriptFiles {
 public:
  explicit ScriptsOnDisk(const LocatedConfig& located) : located_(located) {}

  [[nodiscard]] std::string read(const std::string& name) const override {
    constexpr std::size_t kScriptBytesMax = 1U << 16U;
    const Result<std::string> script = reactor::read_file(located_.paths.path_of(name), kScriptBytesMax);
    return script.ok() ? script.value() : std::string();
  }

  [[nodiscard]] bool exists(const std::string& name) const override {
    return reactor::owner_of(located_.paths.path_of(name)).has_value();
  }

  [[nodiscard]] std::string config_directory() const override {
    const std::string& first = located_.loaded.files.front().name;
    std::string directory = first.substr(0, first.rfind('/') + 1);
    if (first.starts_with('/')) return directory;
    return reactor::real_path(located_.paths.path_of(directory + ".")) + "/";
  }

 private:
  const LocatedConfig& located_;
};

doctor::ConfigContext context_of(const LocatedConfig& located, const haproxy::Configuration& config) {
  return {.files = located.loaded.summary(),
          .version = located.environment.version,
          .hold_script = find_hold_script(located, config),
          .problem = located.problem,
          .edited_file = located.edited_file,
          .is_guess = located.is_guess,
          .is_hidden_from_sidecar = located.is_hidden_from_sidecar};
}

}  // namespace

doctor::HoldScript find_hold_script(const LocatedConfig& located, const haproxy::Configuration& config) {
  return doctor::HoldScript::find(ScriptsOnDisk(located), config);
}

std::vector<admin::Finding> check_loaded_config(const LocatedConfig& config, const admin::SidecarSetup& setup) {
  if (!config.is_found()) return doctor::review_unread_config(config.problem, setup);
  const haproxy::Configuration parsed = config.parse();
  return doctor::review_loaded_config(parsed, context_of(config, parsed), setup);
}

std::vector<admin::Finding> check_config_on_disk(const LocatedConfig& config, const admin::SidecarSetup& setup,
                                                 std::vector<admin::Finding> loaded) {
  if (!config.is_found()) return loaded;
  const Result<std::vector<std::string>> names = config.paths.file_names();
  const auto is_unchanged = [&](const std::string& name, const reactor::FileMark& mark) {
    return reactor::mark_of(config.paths.path_of(name)) == mark;
  };
  const std::vector<reactor::FileMark>& marks = config.loaded.marks;
  if (!names.ok() || std::equal(names.value().begin(), names.value().end(), marks.begin(), marks.end(), is_unchanged)) {
    return loaded;
  }
  const Result<ConfigFiles> now = ConfigFiles::read(config.paths);
  if (!now.ok()) return loaded;
  haproxy::ConfigEnvironment environment = config.environment;
  environment.is_known = false;  // The edited files may use environment variables whose values we did not record.
  const haproxy::Configuration edited = haproxy::Configuration::read(now.value().files, environment);
  const haproxy::Configuration running = haproxy::Configuration::read(config.loaded.files, environment);
  if (haproxy::has_same_settings(running, edited, setup.server_prefix)) return loaded;
  return doctor::review_edited_config(edited, now.value().summary(), context_of(config, edited), setup,
                                      std::move(loaded));
}

}  // namespace shoal::app
