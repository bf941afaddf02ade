// An option on a `server` line overrides `default-server`, so shoal's default options must be left out where the
// operator's are to apply.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "haproxy/config/config_reader.h"
#include "haproxy/server_keywords.h"

namespace shoal::haproxy {

using OptionsByBackend = std::map<std::string, std::string, std::less<>>;

/// Returns, for each backend that has a `default-server` line, the words of `built_in` that this line does not set.
[[nodiscard]] OptionsByBackend reduced_options(const Configuration& config, const ServerWords& built_in);

}  // namespace shoal::haproxy
