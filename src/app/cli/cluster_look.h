// Fetches a snapshot of the cluster (a ClusterSnapshot) from one running shoal. The snapshot has the member list and
// every sidecar's servers, which that shoal collects by gossip or through etcd. A sidecar is the shoal process beside
// HAProxy.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "cli/wait/wait_verdict.h"

namespace shoal::app {

/// On failure, Error::code is the command's exit code. It is 1 if the shoal at `socket` is too old for this request.
[[nodiscard]] Result<cli::ClusterSnapshot> look_at_cluster(const std::string& socket, Duration wait);

/// Calls look_at_cluster() repeatedly, for up to 2 s, until every server list is newer than this call. Sidecars cache
/// their lists briefly, so a single request might miss the effect of the preceding command.
[[nodiscard]] Result<cli::ClusterSnapshot> look_at_cluster_afresh(const std::string& socket, Duration wait);

/// A server is listed once for each sidecar that has it.
[[nodiscard]] std::vector<admin::Server> all_servers(const cli::ClusterSnapshot& look);

}  // namespace shoal::app
