// The findings about one HAProxy's configuration, the same for the sidecar and for `shoal doctor`.
#pragma once

#include <string>
#include <vector>

#include "admin/findings.h"
#include "config/config.h"
#include "doctor/hold_script.h"
#include "haproxy/advice/config_advice.h"

namespace shoal::doctor {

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

/// Holds what a review needs to know beside the text of the configuration.
struct ConfigContext {
  std::string files;    // This names the loaded files, such as "a.cfg and 2 more".
  std::string version;  // HAProxy's version is empty if it is not known.
  HoldScript hold_script;
  std::string problem;                  // This says why haproxy.config_paths was not used.
  std::string edited_file;              // This file had changed since HAProxy's start when it was read.
  bool is_guess = false;                // HAProxy may be in another container, with other files of these names.
  bool is_hidden_from_sidecar = false;  // Only `shoal doctor` can read the files.
};

/// Reports that the files could not be read, unless `problem` is empty. The first finding carries `setup`.
[[nodiscard]] std::vector<admin::Finding> review_unread_config(const std::string& problem,
                                                               const admin::SidecarSetup& setup);
/// Returns the findings about the files that HAProxy has loaded.
[[nodiscard]] std::vector<admin::Finding> review_loaded_config(const haproxy::Configuration& config,
                                                               const ConfigContext& context,
                                                               const admin::SidecarSetup& setup);
/// Returns the findings about files that HAProxy has yet to reload. `loaded` is the result of review_loaded_config. Its
/// errors are kept even if the edit corrects them, because they hold until the reload.
[[nodiscard]] std::vector<admin::Finding> review_edited_config(const haproxy::Configuration& edited,
                                                               const std::string& edited_files,
                                                               const ConfigContext& context,
                                                               const admin::SidecarSetup& setup,
                                                               std::vector<admin::Finding> loaded);

/// Appends those that `out` does not have yet: several HAProxies may load one file.
void add_new_findings(const std::vector<admin::Finding>& findings, std::vector<admin::Finding>& out);

}  // namespace shoal::doctor
