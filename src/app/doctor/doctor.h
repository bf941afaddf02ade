// Implements `shoal doctor`, which checks the settings, each shoal process on this host, and HAProxy's configuration.
// It reports each problem as a finding, with the impact and a fix.
#pragma once

#include <string>
#include <vector>

#include "admin/findings.h"
#include "app/cli/client/client.h"
#include "app/doctor/doctor_options.h"

namespace shoal::app {

/// The exit code is 1 if there is an error or a warning, and 0 otherwise. Errors in the settings are reported as
/// findings. `cluster_errors` holds the errors of any earlier attempt to query the configured cluster.
[[nodiscard]] cli::Outcome run_doctor(const DoctorOptions& command, Client& client,
                                      const std::vector<std::string>& cluster_errors);

/// Reports the findings of every proxy and sidecar in the cluster, after those in `found`.
/// REQUIRES: the control socket in the settings belongs to the helper process that queries a cluster from outside (see
/// app/observer/observer.h).
[[nodiscard]] cli::Outcome run_doctor_in_cluster(Client& client, std::vector<admin::Finding> found);

}  // namespace shoal::app
