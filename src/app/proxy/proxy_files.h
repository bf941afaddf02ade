// The files in proxy.dir that both the parent, before HAProxy's start, and the sidecar read or write.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>

#include "base/log.h"
#include "base/result.h"
#include "config/config.h"
#include "proxy/proxy_config.h"
#include "route/router.h"

namespace shoal::app {

inline constexpr mode_t kPrivateFile = 0600;
inline constexpr mode_t kPrivateDirectory = 0700;
inline constexpr mode_t kPublicFile = 0644;
inline constexpr std::size_t kStateFileSizeMax = std::size_t{64} << 20;

/// As reactor::replace_file, unless the file has that text already.
[[nodiscard]] Result<void> update_file(const std::string& path, std::string_view text, mode_t mode);

/// Where HAProxy passes ACME's challenges on to the sidecar. It may make the socket's directory.
[[nodiscard]] std::string challenge_socket_of(const config::Config& config);
[[nodiscard]] proxy::ConfigOptions config_options(const config::Config& config);
[[nodiscard]] route::Router::Rules router_rules(const config::Config& config);
/// Those of the routes and of the settings.
[[nodiscard]] proxy::Backends wanted_backends(const config::Config& config, const proxy::Lines& lines,
                                              const route::Routes& routes);

/// Gives the router the settings and the table in haproxy.route_map, if that exists. Returns how many of its lines
/// are damaged.
[[nodiscard]] Result<std::size_t> load_routes(const config::Config& config, route::Router& router);
void warn_of_damaged_routes(Log& log, const config::Config& config, std::size_t count);
/// None if HAProxy has not run here yet.
[[nodiscard]] std::optional<proxy::Lines> last_good_lines(const proxy::Files& files);

}  // namespace shoal::app
