// Writes the parts of the proxy's haproxy.cfg that implement the route option `auth`.
//
// The variable txn.shoal_auth lists the names that a request has yet to pass, as in ":sso:staff:". The rules of each
// name in proxy.auth remove that name once the request has passed. The last rule refuses a request if any name is left.
// So a name that this configuration does not know closes the route, and so does a script that fails.
#pragma once

#include <string>
#include <string_view>

#include "proxy/config_lines.h"
#include "proxy/proxy_config.h"

namespace shoal::proxy {

/// Returns the Host header of the requests to the server.
[[nodiscard]] std::string authority_of(const config::AuthServer& server);
/// Writes the frontend rules that check the names in txn.shoal_auth. `count_failure` is the action that precedes a
/// 503, or is empty.
void write_auth_checks(const ConfigOptions& options, std::string_view count_failure, ConfigLines& out);
/// Writes the lists of users, and the frontend and backends through which routes.lua asks authentication servers.
/// `keeps_sockets` is false if routes.lua has to open a new socket for each question.
void write_auth_sections(const ConfigOptions& options, bool keeps_sockets, ConfigLines& out);
/// Returns the first contents of Files::logins_map, which are the names and hashes of all users.
[[nodiscard]] std::string logins_map_text(const config::AuthSchemes& schemes);
/// Returns true if an authentication server is defined. Its headers can add kilobytes to a request or a response.
[[nodiscard]] bool asks_auth_servers(const config::AuthSchemes& schemes);

}  // namespace shoal::proxy
