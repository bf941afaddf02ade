// Recognises a variable that is no setting, but was meant to be one. Such a variable stops shoal, because a process
// without SHOAL_REQUIRE_TOKEN or SHOAL_ROUTE_OPTION would run unprotected.
#pragma once

#include <string>
#include <string_view>

#include "config/settings.h"

namespace shoal::config {

/// Returns the variable of which `name` is probably a misspelling, or an empty string.
/// REQUIRES: no setting has a variable called `name`.
[[nodiscard]] std::string meant_variable(std::string_view name, std::string_view value);

/// Returns true if the variable has a form in which Kubernetes or a link of Docker describes a service. Those of a
/// service named `shoal` or `shoal-proxy` begin with SHOAL_, and the user cannot remove them.
[[nodiscard]] bool is_injected(std::string_view name, std::string_view value);

/// Returns true if `text`, as the value of a variable, is valid for the setting.
[[nodiscard]] bool takes_text(const Setting& setting, std::string_view text);

}  // namespace shoal::config
