// Observer lets CLI commands run on a machine that has no shoal process. The command forks a helper, the observer,
// which fetches the member list and queries members without joining the cluster. Members therefore never see it join,
// leave or fail. The observer has its own control socket, which the command uses as it would a task's or sidecar's.
#pragma once

#include <string>
#include <vector>

#include "cli/command.h"
#include "config/load.h"
#include "reactor/process/helper_process.h"

namespace shoal::app {

/// Returns true if the command line specifies a cluster, in which case any local shoal process is ignored.
[[nodiscard]] bool names_cluster(const config::Loaded& loaded);

/// Returns true if the settings contain etcd endpoints, or gossip is enabled and has gossip.join addresses.
[[nodiscard]] bool knows_cluster(const config::Config& config);

/// Returns true if the settings appear to belong to a shoal process on this machine: they specify a role, or their file
/// has settings outside [gossip] and [etcd].
[[nodiscard]] bool describes_local_shoal(const config::Loaded& loaded);

class Observer {
 public:
  struct Failure {
    int exit_code = 0;  // The exit code is 0 if there was no failure.
    std::vector<std::string> errors;
  };

  /// Starts the observer, and blocks until the cluster responds. On success, sets the control socket in `loaded` to the
  /// observer's socket.
  [[nodiscard]] Failure start(config::Loaded& loaded, cli::Reach reach);
  [[nodiscard]] bool is_started() const { return is_started_; }

 private:
  reactor::HelperProcess process_;
  bool is_started_ = false;
};

}  // namespace shoal::app
