// Checks whether the options of a service's routes, or of proxy.routes, do what their author presumably means.
#pragma once

#include <string_view>

#include "config/load.h"
#include "route/route.h"

namespace shoal::config {

/// Refuses redirects that never end, and warns of values that the proxy would not treat as they suggest. `key` is the
/// setting that has the options. `shared` are the options that a service has for all its routes.
void advise_on_options(const route::Routes& routes, const route::Options& shared, std::string_view key, Loaded& loaded);
void advise_on_options(const route::Declaration& declaration, std::string_view key, Loaded& loaded);

}  // namespace shoal::config
