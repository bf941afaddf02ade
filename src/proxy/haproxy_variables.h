// Decides which of the proxy's environment variables HAProxy must not inherit. The credentials of DNS providers are
// meant for the ACME client lego, whereas HAProxy faces the internet and shows its environment on its runtime socket.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "proxy/proxy_config.h"

namespace shoal::proxy {

/// Returns the names of the variables in `environment` (NAME=VALUE) to withhold. These are lego's own, LEGO_*. The
/// variables of providers have no common prefix, so with `has_dns_provider` every variable is withheld unless programs
/// commonly need it, or its name is a whole word in one of `all_lines`.
[[nodiscard]] std::vector<std::string> variables_to_withhold(std::span<const std::string_view> environment,
                                                             bool has_dns_provider, std::span<const Lines> all_lines);

/// Returns an error message if `lines` use a withheld variable, which HAProxy would silently expand to nothing.
[[nodiscard]] std::string withheld_variable_fault(const Lines& lines, std::span<const std::string> withheld);

}  // namespace shoal::proxy
