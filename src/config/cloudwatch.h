// Validates the settings for CloudWatch metrics. Each function returns an error message, or "" on success.
#pragma once

#include <string>
#include <string_view>

#include "config/settings.h"

namespace shoal::config {

[[nodiscard]] std::string check_cloudwatch_namespace(std::string_view text);
[[nodiscard]] std::string set_cloudwatch_interval(const Setting& setting, const Words& words, const Destination& to);

}  // namespace shoal::config
