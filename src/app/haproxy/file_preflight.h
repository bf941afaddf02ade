// For `shoal config check`: tries what the sidecar will do to write HAProxy's configuration file, and changes nothing.
#pragma once

#include "config/load.h"

namespace shoal::app {

/// Adds what would keep the file from being written: as errors where HAProxy gets its servers by that file alone, else
/// as warnings. REQUIRES: `loaded` has no errors, and no child process is running.
void check_written_file(config::Loaded& loaded);

}  // namespace shoal::app
