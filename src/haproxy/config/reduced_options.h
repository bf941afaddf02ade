// Removes from shoal's default server options those that the operator has set with `default-server`. If shoal wrote
// them on its `server` lines, they would override the operator's values.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "haproxy/config/config_reader.h"
#include "haproxy/server_keywords.h"

namespace shoal::haproxy {

using OptionsByBackend = std::map<std::string, std::string, std::less<>>;

/// For each backend with a `default-server` line, returns the options in `built_in` that the line does not set.
[[nodiscard]] OptionsByBackend reduced_options(const Configuration& config, const ServerWords& built_in);

}  // namespace shoal::haproxy
