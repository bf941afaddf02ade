// What an operator changes when HAProxy refuses a server: its own words name the symptom, and often not the cause.
#pragma once

#include <string_view>

namespace shoal::haproxy {

/// For HAProxy's answer to `add server`. Never empty.
[[nodiscard]] std::string_view cure_of(std::string_view refusal);

}  // namespace shoal::haproxy
