// Prepares the start of `shoal proxy`, which afterwards runs like any sidecar that supervises HAProxy. All these
// functions block. The code of a returned Error is the exit code for the process.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "app/proxy/haproxy/first_start.h"
#include "base/result.h"
#include "config/load.h"

namespace shoal::app {

/// Points the sidecar's settings at the files in proxy.dir. Adds an error to `loaded` if proxy.dir is unusable.
void name_proxy_files(config::Loaded& loaded);
/// Finds HAProxy, sets haproxy.command, and chooses the environment variables that HAProxy must not inherit.
[[nodiscard]] Result<void> find_haproxy(config::Config& config);

// prepare_proxy(), check_replacement(), port_problems() and proxy_config_text() require that name_proxy_files() and
// find_haproxy() have run.
/// Calls `take_lock` with the path of the lock file in proxy.dir. Then writes the files that HAProxy needs for its
/// first start: the route map, the certificates and the template of haproxy.cfg. On a full disk, the files of the
/// last start are used, provided that their routes and users are current.
[[nodiscard]] Result<void> prepare_proxy(const config::Config& config,
                                         const std::function<Result<void>(const std::string& path)>& take_lock,
                                         FirstStart& first_start);
/// Checks that replacing a running proxy (--replace) loses no protection by accident. Returns an error if:
///   - the old proxy had custom haproxy.cfg lines, and the new proxy has none and no settings file (-c);
///   - the old proxy served HTTPS, and the new proxy would lose the port or certificates by omission;
///   - a running HAProxy listens elsewhere than by default, and the new proxy does not say where to listen; or
///   - the old proxy kept strangers out of gossip, such as with --local or a key, and the new proxy would not.
[[nodiscard]] Result<void> check_replacement(const config::Loaded& loaded, bool has_settings_file);
/// Call this for a proxy without a settings file. If it has no custom lines either, it gets the last good ones and a
/// warning. Dropping them could remove a password, and a refusal would leave a host without its proxy after a boot.
void keep_forgotten_lines(config::Config& config);
/// Returns a message, with the flag to change, for each of the proxy's ports that cannot be bound. Call this only after
/// HAProxy has failed. Before that, the test can mislead: HAProxy may have a capability that shoal lacks, or may
/// already be listening on the ports.
[[nodiscard]] std::vector<std::string> port_problems(const config::Config& config, const FirstStart& first_start);
/// Returns the generated haproxy.cfg for --print. If proxy.dir is not set up yet, this also tries to create the files
/// that the text refers to.
[[nodiscard]] Result<std::string> proxy_config_text(const config::Config& config);
/// Checks for `shoal config check` that the required programs are installed and that HAProxy accepts the custom
/// haproxy.cfg lines. Adds the problems to `loaded`, and changes none of the proxy's files.
void check_proxy(config::Loaded& loaded);

}  // namespace shoal::app
