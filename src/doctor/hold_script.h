// Where a configuration can load this release's hold.lua from.
#pragma once

#include <string>

#include "app/inspect/config_locator.h"
#include "haproxy/advice/config_advice.h"

namespace shoal::app {

struct HoldScript {
  /// One beside HAProxy's first file, or the installed one; failing that, a free name beside that file.
  /// REQUIRES: `located` is found.
  [[nodiscard]] static HoldScript find(const LocatedConfig& located, const haproxy::Configuration& config);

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

}  // namespace shoal::app
