// Encodes the options request_header and response_header for the actions del-headers-bin and add-headers-bin, with
// which HAProxy 3.4 applies them without Lua.
#pragma once

#include <string>

#include "route/options.h"

namespace shoal::route {

/// Returns the names to remove, a colon, and the headers to add, both in base64. `changes` are the values of one of the
/// two options. Returns an empty string if only proxy/routes.lua can apply them.
[[nodiscard]] std::string header_edits(const Values& changes, bool is_request);

}  // namespace shoal::route
