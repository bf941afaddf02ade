// Lets `shoal doctor` check HAProxy's configuration files directly. Normally the sidecar (the shoal process beside
// HAProxy) checks them, but it may not be running, or may lack permission to read them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "admin/findings.h"
#include "admin/status.h"
#include "app/inspect/config_locator.h"
#include "config/config.h"

namespace shoal::app {

[[nodiscard]] std::optional<RunningHaproxy> ask_haproxy(const config::RuntimeSocket& socket);
/// Locates the configuration files of one HAProxy that a running sidecar manages.
[[nodiscard]] LocatedConfig locate_config_of(const admin::ProxyRow& proxy, const config::Haproxy& settings);

/// Updates `findings`, which came from a running shoal. If that process could not check an HAProxy configuration but
/// doctor can read it, doctor's results replace the "not checked" finding. `sidecar` is empty for a task.
void complete_config_findings(const config::Haproxy& settings, const admin::SidecarStatus& sidecar,
                              std::vector<admin::Finding>& findings);

/// Checks the configuration of each HAProxy named in `settings`. Use this when the sidecar is not running.
void check_configs_by_settings(const config::Haproxy& settings, std::vector<admin::Finding>& out);

}  // namespace shoal::app
