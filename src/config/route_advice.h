// Checks whether the options of a service's routes, or of proxy.routes, do what their author presumably means.
#pragma once

#include <string_view>

#include "config/load.h"
#include "route/route.h"

namespace shoal::config {

/// Refuses redirects that never end, and warns of values that the proxy would not treat as they suggest. `key` is the
/// setting that has the options.
void advise_on_options(const route::Routes& fixed, std::string_view key, Loaded& loaded);
void advise_on_options(const route::Declaration& declaration, std::string_view key, Loaded& loaded);

}  // namespace shoal::config
