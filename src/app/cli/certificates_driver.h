// Implements `shoal certificates`, which lists a proxy's certificates or renews one.
#pragma once

#include <string>

#include "cli/outcome.h"
#include "config/load.h"

namespace shoal::app {

struct CertificatesOptions {
  std::string host;  // This is empty for all hosts.
  bool renews = false;
};

[[nodiscard]] cli::Outcome run_certificates(const CertificatesOptions& command, cli::Format format,
                                            const config::Loaded& loaded);

}  // namespace shoal::app
