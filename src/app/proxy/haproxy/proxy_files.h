// Reads and writes the files in proxy.dir. Both processes of `shoal proxy` use these functions: the parent before it
// starts HAProxy, and afterwards its child, the sidecar, which manages the running HAProxy.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "config/config.h"
#include "proxy/loader/loader.h"
#include "route/route_map.h"
#include "route/router.h"

namespace shoal::app {

inline constexpr mode_t kPrivateFile = 0600;
inline constexpr mode_t kPrivateDirectory = 0700;
inline constexpr mode_t kPublicFile = 0644;
inline constexpr std::size_t kStateFileSizeMax = std::size_t{64} << 20;

/// Returns an empty string if the file cannot be read.
[[nodiscard]] std::string text_or_nothing(const std::string& path);
/// Replaces the file atomically, unless its content already equals `text`.
[[nodiscard]] Result<void> update_file(const std::string& path, std::string_view text, mode_t mode);
/// Returns a path in this user's private directory in /dev/shm, whose name is derived from the path `owner`. Returns
/// nullopt if there can be no such directory.
[[nodiscard]] std::optional<std::string> path_in_memory(const std::string& owner, const char* suffix);
/// Creates proxy.dir with its parents, and the directory for the copies of certificates.
[[nodiscard]] Result<void> make_proxy_dir(const config::Config& config);
[[nodiscard]] bool is_closed_to_strangers(const config::Gossip& gossip);
/// Writes the Lua scripts that haproxy.cfg loads.
[[nodiscard]] Result<void> save_scripts(const proxy::Files& files);
/// Writes the other files that the template for these options refers to, such as error pages.
[[nodiscard]] Result<void> save_side_files(const proxy::ConfigOptions& options);
/// Returns the certificate paths in a crt-list file, or none if the file cannot be read.
[[nodiscard]] std::vector<std::string> certificates_in(const std::string& list_file);
/// Returns the path of the certificate in files.default_list, or an empty string.
[[nodiscard]] std::string saved_default_certificate(const proxy::Files& files);

/// Returns the path of the socket on which HAProxy forwards ACME challenges to the sidecar. May create the socket's
/// directory.
[[nodiscard]] std::string challenge_socket_of(const config::Config& config);
/// Returns the path of the socket on which HAProxy asks the sidecar to check passwords. May create its directory.
[[nodiscard]] std::string password_socket_of(const config::Config& config);
/// Returns true if proxy.auth has a name for basic authentication.
[[nodiscard]] bool has_passwords(const config::Config& config);
[[nodiscard]] proxy::ConfigOptions config_options(const config::Config& config, const proxy::Inputs& inputs);
[[nodiscard]] route::Rules router_rules(const config::Config& config);
/// Returns the backends that HAProxy needs, which are all that `config`, `lines` or `routes` refer to.
[[nodiscard]] proxy::Backends wanted_backends(const config::Config& config, const proxy::Lines& lines,
                                              const route::Routes& routes);

/// Configures `router`, and loads the saved routes from the file haproxy.route_map if it exists. Returns the number of
/// damaged lines that were skipped.
[[nodiscard]] Result<std::size_t> load_routes(const config::Config& config, route::Router& router);
void warn_of_damaged_routes(Log& log, const config::Config& config, std::size_t count);
/// Returns the last value of proxy.lines (the user's custom HAProxy lines) with which HAProxy has served, or nullopt if
/// no saved value can be read. A saved value may have passed only `haproxy -c`, and never have served.
[[nodiscard]] std::optional<proxy::Lines> last_good_lines(const proxy::Files& files);
[[nodiscard]] proxy::LinesRecord saved_record(const proxy::Files& files);
[[nodiscard]] Result<void> save_record(const proxy::Files& files, const proxy::LinesRecord& record);
/// Returns what haproxy.cfg says about itself.
[[nodiscard]] proxy::Configuration saved_configuration(const proxy::Files& files);
/// Writes the template for `target`, the side files that it names, and the records that --replace reads.
[[nodiscard]] Result<void> save_template(const config::Config& config, proxy::ConfigOptions options,
                                         const proxy::Lines& lines, const proxy::Configuration& target);

}  // namespace shoal::app
