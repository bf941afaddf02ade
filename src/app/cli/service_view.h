// Fetches the servers and the verdicts about services, for `shoal servers` and `shoal explain`. A sidecar tells of its
// own HAProxies. Any other member, and a command with --join, tells of all.
#pragma once

#include <string>
#include <vector>

#include "admin/servers.h"
#include "admin/services.h"
#include "app/cli/client/client.h"

namespace shoal::app {

struct ServiceView {
  std::vector<admin::Server> servers;
  admin::Services services;           // This is empty if no sidecar gives verdicts.
  std::vector<std::string> warnings;  // These name the sidecars that the servers' counts lack.
};

/// REQUIRES: the client has a socket.
[[nodiscard]] Result<ServiceView> ask_service_view(Client& client);

}  // namespace shoal::app
