// Locates a current copy of hold.lua, shoal's HAProxy script that makes requests wait while a backend has no server.
#pragma once

#include <string>

#include "haproxy/advice/config_advice.h"

namespace shoal::doctor {

/// ScriptFiles gives access to files. Its paths are those that HAProxy would use.
class ScriptFiles {
 public:
  /// Returns an empty text if the file cannot be read.
  [[nodiscard]] virtual std::string read(const std::string& name) const = 0;
  [[nodiscard]] virtual bool exists(const std::string& name) const = 0;
  /// Returns the absolute directory of HAProxy's first configuration file, with a slash at its end.
  [[nodiscard]] virtual std::string config_directory() const = 0;

 protected:
  ~ScriptFiles() = default;
};

struct HoldScript {
  /// Chooses the script that `config` should load. It keeps the script that is already loaded unless that is outdated.
  /// Otherwise it looks for a current copy next to HAProxy's first configuration file, and then in /usr/share/shoal. If
  /// there is none, `path` says where to create the script and `exists` is false.
  [[nodiscard]] static HoldScript find(const ScriptFiles& files, const haproxy::Configuration& config);

  void tell(haproxy::SidecarUse& use) const {
    use.hold_script = path;
    use.has_hold_script = exists;
    use.is_hold_script_outdated = is_outdated;
  }

  std::string path;  // This is the script's path as HAProxy sees it.
  bool exists = false;
  bool is_outdated = false;  // This is true if the configuration loads a script from a release before 1.0.0.
};

}  // namespace shoal::doctor
