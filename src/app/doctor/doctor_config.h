// The part of `shoal doctor` that reads HAProxy's configuration itself: where no sidecar runs, where the sidecar may
// not read the files, and for a sidecar of a release that does not read them.
#pragma once

#include <string>
#include <vector>

#include "admin/findings.h"
#include "admin/status.h"
#include "app/inspect/config_locator.h"
#include "config/config.h"

namespace shoal::app {

[[nodiscard]] std::optional<RunningHaproxy> ask_haproxy(const config::RuntimeSocket& socket);
/// Of one of a running sidecar's HAProxies.
[[nodiscard]] LocatedConfig locate_config_of(const admin::ProxyRow& proxy, const config::Haproxy& settings);

/// `settings`: doctor's own. `findings`: those of the shoal at `control_socket`; where they say that a configuration
/// is not checked and doctor can read it, the findings about it take that one's place.
void complete_config_findings(const std::string& control_socket, const std::string& status_json,
                              const config::Haproxy& settings, std::vector<admin::Finding>& findings);

/// For a sidecar that is not running.
void check_configs_by_settings(const config::Haproxy& settings, std::vector<admin::Finding>& out);

}  // namespace shoal::app
