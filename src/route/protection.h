// Compares and describes the protections of routes, which are the options that keep clients out.
#pragma once

#include <string>

#include "route/options.h"

namespace shoal::route {

/// Returns true if `after` may admit a client that `before` turns away.
[[nodiscard]] bool is_looser(const Options& after, const Options& before);
/// Returns a text such as "allow=10.0.0.0/8 auth=staff", or "no protection".
[[nodiscard]] std::string protection_text(const Options& options);

}  // namespace shoal::route
