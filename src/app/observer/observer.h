// Commands on a machine where no shoal runs. The command forks an observer: a process that reads the cluster's members
// and asks them without becoming one, so that nobody sees it come, leave or fail. It has a control socket of its own,
// which the command uses like that of any shoal.
#pragma once

#include <string>
#include <vector>

#include "config/config.h"
#include "config/load.h"
#include "reactor/helper_process.h"

namespace shoal::app {

/// Whether the command line says where the cluster is, so that a shoal that runs here is not meant.
[[nodiscard]] bool names_cluster(const config::Loaded& loaded);

/// The settings may be a running shoal's: this takes from them the way to the cluster, and nothing that it owns.
[[nodiscard]] config::Config observer_config(const config::Loaded& loaded);

class Observer {
 public:
  struct Failure {
    int exit_code = 0;  // 0: none.
    std::vector<std::string> errors;
  };

  /// Returns once the cluster has answered, and then has `loaded` name the observer's control socket. `asks_members`:
  /// the command needs more than their list.
  [[nodiscard]] Failure start(config::Loaded& loaded, bool asks_members);

 private:
  reactor::HelperProcess process_;
};

}  // namespace shoal::app
