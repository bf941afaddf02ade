// Where a configuration can load this release's hold.lua from.
#pragma once

#include <string>

#include "haproxy/advice/config_advice.h"

namespace shoal::doctor {

/// Gives access to files by the names under which HAProxy sees them.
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
  /// One beside HAProxy's first file, or the installed one; failing that, a free name beside that file.
  [[nodiscard]] static HoldScript find(const ScriptFiles& files, const haproxy::Configuration& config);

  void tell(haproxy::SidecarUse& use) const {
    use.hold_script = path;
    use.has_hold_script = exists;
    use.old_hold_script = outdated;
    use.lacks_last_try = lacks_last_try;
    use.hold_ignores_maxconn = ignores_maxconn;
  }

  std::string path;  // Absolute, as HAProxy sees it.
  bool exists = false;
  std::string outdated{};        // What the configuration loads, if its hold does not wait for the last server.
  bool lacks_last_try = false;   // What the configuration loads has no action `shoal_last_try`.
  bool ignores_maxconn = false;  // What the configuration loads holds requests however few connections are left.
};

}  // namespace shoal::doctor
