// Keeps `shoal proxy --replace` from ending HTTPS by accident, which happens if the flags for certificates are left
// out.
#pragma once

#include "base/result.h"
#include "config/load.h"

namespace shoal::app {

/// Records in proxy.dir which settings give this proxy its certificates.
[[nodiscard]] Result<void> save_https_sources(const config::Config& config);
/// Returns an error if the last proxy in proxy.dir served HTTPS and these settings do not, unless they turn it off in
/// so many words. Without a settings file, it is also an error to leave out one of that proxy's sources of
/// certificates.
[[nodiscard]] Result<void> check_https_stays(const config::Loaded& loaded, bool has_settings_file);

}  // namespace shoal::app
