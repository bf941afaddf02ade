// Describes this build of the program, for `shoal version`.
#pragma once

#include <string>

namespace shoal::app {

[[nodiscard]] std::string build_info_text();
[[nodiscard]] std::string build_info_json();

}  // namespace shoal::app
