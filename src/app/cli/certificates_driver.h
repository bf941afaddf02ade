// Implements `shoal certificates`, which lists a proxy's certificates or renews one.
#pragma once

#include <string>

#include "app/cli/client/client.h"
#include "cli/outcome.h"

namespace shoal::app {

struct CertificatesOptions {
  std::string host;  // This is empty for all hosts.
  bool renews = false;
};

[[nodiscard]] cli::Outcome run_certificates(const CertificatesOptions& command, Client& client);

}  // namespace shoal::app
