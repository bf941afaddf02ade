// Lets `shoal config check` verify, in a dry run, that the sidecar could generate HAProxy's configuration file.
#pragma once

#include "config/load.h"

namespace shoal::app {

/// Adds to `loaded` any problems that would prevent writing the file. They are errors if HAProxy gets its servers only
/// from that file, and warnings otherwise.
/// REQUIRES: `loaded` has no errors, and no child process is running.
void check_written_file(config::Loaded& loaded);

}  // namespace shoal::app
