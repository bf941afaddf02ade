// Commands on a machine where no shoal runs. The command forks an observer: a process that reads the cluster's members
// and asks them without becoming one, so that nobody sees it come, leave or fail. It has a control socket of its own,
// which the command uses like that of any shoal.
#pragma once

#include <string>
#include <vector>

#include "cli/command.h"
#include "config/load.h"
#include "reactor/process/helper_process.h"

namespace shoal::app {

/// Whether the command line says where the cluster is, so that a shoal that runs here is not meant.
[[nodiscard]] bool names_cluster(const config::Loaded& loaded);

/// Whether the settings have seeds or etcd's endpoints.
[[nodiscard]] bool knows_cluster(const config::Config& config);

/// Returns true if the settings have a role, or if their file says more than how to reach the cluster.
[[nodiscard]] bool describes_local_shoal(const config::Loaded& loaded);

class Observer {
 public:
  struct Failure {
    int exit_code = 0;  // 0: none.
    std::vector<std::string> errors;
  };

  /// Returns once the cluster has answered, and then has `loaded` name the observer's control socket.
  [[nodiscard]] Failure start(config::Loaded& loaded, cli::Reach reach);
  [[nodiscard]] bool is_started() const { return is_started_; }

 private:
  reactor::HelperProcess process_;
  bool is_started_ = false;
};

}  // namespace shoal::app
