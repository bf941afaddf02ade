// `shoal doctor`: what is wrong with the settings, with each shoal that runs here, and with HAProxy's configuration;
// each with what follows from it and what to change.
#pragma once

#include <string>
#include <vector>

#include "app/cli/control_exchange.h"
#include "app/doctor/doctor_options.h"

namespace shoal::app {

/// The exit code is 1 when there is an error or a warning, else 0. `loaded` may have errors: they are findings.
/// `cluster_errors` say why the cluster of the settings could not be asked, if that was tried.
[[nodiscard]] cli::Outcome run_doctor(const DoctorOptions& command, cli::Format format, const config::Loaded& loaded,
                                      const std::vector<std::string>& cluster_errors);

/// Reports what each proxy and sidecar of the cluster finds. REQUIRES: `loaded` names an observer's control socket.
[[nodiscard]] cli::Outcome run_doctor_in_cluster(cli::Format format, const config::Loaded& loaded);

}  // namespace shoal::app
