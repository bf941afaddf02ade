// Tells the user of a command how its change of a backend's rule has changed the routes' `auth`, `allow` and
// `max_body`, and what has become of the routes of a version that it has rolled back.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "admin/shares.h"

namespace shoal::cli {

/// Returns a sentence for each change that a proxy has finished, without duplicates.
[[nodiscard]] std::vector<std::string> protection_notes(const admin::ShareAnswer& answer, std::string_view backend);

}  // namespace shoal::cli
