// Settings from environment variables.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "config/settings.h"

namespace shoal::config {

/// Appends what `variables` ("NAME=value", as in environ) sets. A variable with an empty value counts as not set. A
/// variable that nearly has a setting's name is an error, and any other that begins with SHOAL_ is a warning.
void load_environment(std::span<const std::string> variables, std::vector<Given>& given, std::vector<Problem>& problems,
                      std::vector<Problem>& warnings);

}  // namespace shoal::config
