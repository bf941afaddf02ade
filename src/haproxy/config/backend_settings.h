// Reads the settings that affect a backend's servers from its haproxy.cfg section and its `defaults`. Both the sidecar
// and `shoal doctor` use them.
#pragma once

#include "haproxy/config/config_reader.h"
#include "haproxy/server_keywords.h"

namespace shoal::haproxy {

/// Returns the combined options of the backend's `default-server` lines.
[[nodiscard]] ServerWords default_server_of(const Configuration& config, const ConfigSection& backend);
/// Returns the `option` line that enables an application check, or null. An application check is a health check, such
/// as `option httpchk`, that does more than connect to the server's port.
[[nodiscard]] const ConfigLine* find_application_check(const Configuration& config, const ConfigSection& backend);
/// Returns the line that enables an application check for a server with the given options, or null. If the options name
/// a `healthcheck` section, the result is that section's `type` line.
[[nodiscard]] const ConfigLine* find_application_check(const Configuration& config, const ConfigSection& backend,
                                                       const ServerWords& server);
/// Returns true if the servers of any `server-template` in the backend have an application check.
[[nodiscard]] bool slots_have_application_check(const Configuration& config, const ConfigSection& backend);
/// Returns true if HAProxy derives each server's cookie value from the server's address.
[[nodiscard]] bool has_dynamic_cookie(const Configuration& config, const ConfigSection& backend);

}  // namespace shoal::haproxy
