// Asks one shoal for the members and for the servers of all sidecars, which it reaches by gossip or through etcd.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "cli/wait_verdict.h"

namespace shoal::app {

/// An error's code is the command's exit code: 1 if that shoal is too old.
[[nodiscard]] Result<cli::ClusterLook> look_at_cluster(const std::string& socket, Duration wait);

/// A sidecar gives one list to all who ask within a moment. This asks again, for up to 2 s, until no list is older than
/// the call, so that it shows what the command before has done.
[[nodiscard]] Result<cli::ClusterLook> look_at_cluster_afresh(const std::string& socket, Duration wait);

/// A server is listed once for each sidecar that has it.
[[nodiscard]] std::vector<admin::Server> all_servers(const cli::ClusterLook& look);

}  // namespace shoal::app
