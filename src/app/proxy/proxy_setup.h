// What `shoal proxy` does before it is a supervised sidecar like any other. All of it blocks. An error's code is the
// exit code.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "config/load.h"

namespace shoal::app {

/// Names the proxy's files in the sidecar's settings; an unusable proxy.dir is an error in `loaded`.
void name_proxy_files(config::Loaded& loaded);
/// Finds HAProxy, and sets haproxy.command.
[[nodiscard]] Result<void> find_haproxy(config::Config& config);

// These REQUIRE both of the above.
/// Has `take_lock` lock the file in proxy.dir, and writes all that HAProxy's first start reads: routes, certificates,
/// the template.
[[nodiscard]] Result<void> prepare_proxy(const config::Config& config,
                                         const std::function<Result<void>(const std::string& path)>& take_lock);
/// Returns an error if --replace would drop the user's HAProxy lines because -c is missing, or would open gossip to
/// strangers because --local or the gossip key is missing.
[[nodiscard]] Result<void> check_replacement(const config::Config& config, bool has_settings_file);
/// Why HAProxy could not bind its ports, with the settings to change. Only for after its failure: it may have a
/// capability that shoal lacks, or hold the ports already.
[[nodiscard]] std::vector<std::string> port_problems(const config::Config& config);
/// For --print. It creates the files that the text names, where they are missing.
[[nodiscard]] Result<std::string> proxy_config_text(const config::Config& config);
/// For `shoal config check`: adds what a start would refuse. It changes nothing.
void check_proxy(config::Loaded& loaded);

}  // namespace shoal::app
