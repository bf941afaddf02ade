// DoctorOptions holds the command-line options of `shoal doctor`.
#pragma once

#include <string>
#include <vector>

#include "cli/command.h"

namespace shoal::app {

struct DoctorOptions {
  bool diff = false;
  std::vector<std::string> backends;
  std::vector<std::string> paths;  // These are the HAProxy configuration files and directories to check.
  std::string file;                // This is the settings file that -c names.
  cli::CommandTable commands;      // Doctor parses the command line of a running sidecar with this table.
};

}  // namespace shoal::app
