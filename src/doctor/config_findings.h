// The findings about one HAProxy's configuration, the same for the sidecar and for `shoal doctor`.
#pragma once

#include <string>
#include <vector>

#include "admin/findings.h"
#include "app/inspect/config_locator.h"
#include "config/config.h"
#include "haproxy/advice/config_advice.h"

namespace shoal::app {

/// What the findings depend on, of a sidecar with these settings and no task.
[[nodiscard]] admin::SidecarSetup setup_of(const config::Haproxy& settings, const std::string& socket);
/// The row of that backend, which is added if there is none. `setup.backends` is sorted by name.
admin::BackendSetup& backend_in(admin::SidecarSetup& setup, const config::Haproxy& settings, std::string_view name);
void count_task(admin::BackendSetup& backend, std::uint16_t weight);

[[nodiscard]] haproxy::SidecarUse use_of(const haproxy::Configuration& config, const admin::SidecarSetup& setup,
                                         const std::string& version);
[[nodiscard]] admin::Finding finding_of(const haproxy::ConfigAdvice& advice);
/// Adds a finding if some lines depend on conditions or variables that could not be resolved.
void add_unresolved(const haproxy::Configuration& config, std::vector<admin::Finding>& out);

/// About the files as they were read. Where none were, that is the one finding, and it carries `setup`.
[[nodiscard]] std::vector<admin::Finding> check_loaded_config(const LocatedConfig& config,
                                                              const admin::SidecarSetup& setup);
/// `loaded`: what check_loaded_config has given. If the files have been edited since, the findings are about what the
/// next reload will load, with the errors of what runs now and a finding that says so.
[[nodiscard]] std::vector<admin::Finding> check_config_on_disk(const LocatedConfig& config,
                                                               const admin::SidecarSetup& setup,
                                                               std::vector<admin::Finding> loaded);

/// Appends those that `out` does not have yet: several HAProxies may load one file.
void add_new_findings(const std::vector<admin::Finding>& findings, std::vector<admin::Finding>& out);

}  // namespace shoal::app
