// The settings for CloudWatch metrics. Each function returns what is wrong, or nothing.
#pragma once

#include <string>
#include <string_view>

#include "config/settings.h"

namespace shoal::config {

[[nodiscard]] std::string check_cloudwatch_namespace(std::string_view text);
[[nodiscard]] std::string set_cloudwatch_interval(const Setting& setting, const Words& words, const Destination& to);

}  // namespace shoal::config
