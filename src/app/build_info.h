// What `shoal version` says about this build of the program.
#pragma once

#include <string>

namespace shoal::app {

[[nodiscard]] std::string build_info_text();
[[nodiscard]] std::string build_info_json();

}  // namespace shoal::app
