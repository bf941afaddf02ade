// What a backend's section and its defaults say about its servers. The sidecar acts on these, and findings name them.
#pragma once

#include "haproxy/config/config_reader.h"
#include "haproxy/server_keywords.h"

namespace shoal::haproxy {

/// The words of its `default-server` lines.
[[nodiscard]] ServerWords default_server_of(const Configuration& config, const ConfigSection& backend);
/// The `option` of a check that does more than the sidecar's own connection to a worker, or null.
[[nodiscard]] const ConfigLine* find_application_check(const Configuration& config, const ConfigSection& backend);
/// The same for a server with these words. If they name a `healthcheck` section, it is that section's `type` line.
[[nodiscard]] const ConfigLine* find_application_check(const Configuration& config, const ConfigSection& backend,
                                                       const ServerWords& server);
/// The servers of some `server-template` in it have such a check.
[[nodiscard]] bool slots_have_application_check(const Configuration& config, const ConfigSection& backend);
/// HAProxy derives each server's cookie value from its address.
[[nodiscard]] bool has_dynamic_cookie(const Configuration& config, const ConfigSection& backend);

}  // namespace shoal::haproxy
