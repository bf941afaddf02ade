// Reviews one HAProxy's configuration and reports its problems as findings. The sidecar and `shoal doctor` both use
// this code.
#pragma once

#include <string>
#include <vector>

#include "admin/findings.h"
#include "config/config.h"
#include "doctor/hold_script.h"
#include "haproxy/advice/config_advice.h"

namespace shoal::doctor {

/// Extracts the sidecar settings that affect the review. The task counts in the result are zero. Use count_task() to
/// fill them in.
[[nodiscard]] admin::SidecarSetup setup_of(const config::Haproxy& settings, const std::string& socket);
/// Returns the entry for the backend `name`, inserting it if necessary. `setup.backends` stays sorted by name.
admin::BackendSetup& backend_in(admin::SidecarSetup& setup, const config::Haproxy& settings, std::string_view name);
void count_task(admin::BackendSetup& backend, std::uint16_t weight);

[[nodiscard]] haproxy::SidecarUse use_of(const haproxy::Configuration& config, const admin::SidecarSetup& setup,
                                         const std::string& version);
[[nodiscard]] admin::Finding finding_of(const haproxy::ConfigAdvice& advice);
/// Adds a finding if some lines depend on conditions or variables that could not be resolved.
void add_unresolved(const haproxy::Configuration& config, std::vector<admin::Finding>& out);

/// ConfigContext holds what a review needs to know besides the text of the configuration.
struct ConfigContext {
  std::string files;    // This names the loaded files, such as "a.cfg and 2 more".
  std::string version;  // This is HAProxy's version, or empty if it is unknown.
  HoldScript hold_script;
  std::string problem;  // If the files in haproxy.config_paths could not be used, this says why.
  // If this is not empty, it names a file that was modified after HAProxy started and before we read it.
  std::string edited_file;
  // This is true if the files that we read may not be HAProxy's. HAProxy may run in another container that has
  // different files at the same paths.
  bool is_guess = false;
  bool is_hidden_from_sidecar = false;  // This is true if `shoal doctor` can read the files but the sidecar cannot.
};

/// Returns findings that say that the files could not be read, or no findings if `problem` is empty. The first finding
/// carries a copy of `setup`, so that `shoal doctor`, which may have more permissions, can do the review instead.
[[nodiscard]] std::vector<admin::Finding> review_unread_config(const std::string& problem,
                                                               const admin::SidecarSetup& setup);
/// Returns the findings about the files that HAProxy has loaded.
[[nodiscard]] std::vector<admin::Finding> review_loaded_config(const haproxy::Configuration& config,
                                                               const ConfigContext& context,
                                                               const admin::SidecarSetup& setup);
/// Returns the findings about edited files that HAProxy has not reloaded yet. `loaded` is the result of
/// review_loaded_config(). We keep the errors in `loaded` even if the edit corrects them, because they affect HAProxy
/// until it reloads. If `context.edited_file` is set we do not, because `loaded` may not describe what HAProxy runs.
[[nodiscard]] std::vector<admin::Finding> review_edited_config(const haproxy::Configuration& edited,
                                                               const std::string& edited_files,
                                                               const ConfigContext& context,
                                                               const admin::SidecarSetup& setup,
                                                               std::vector<admin::Finding> loaded);

/// Appends the findings that are not in `out` yet. Duplicates arise when several HAProxies load the same file.
void add_new_findings(const std::vector<admin::Finding>& findings, std::vector<admin::Finding>& out);

}  // namespace shoal::doctor
