// `shoal install DIR`: copies this program into a volume, for an init container whose image has no `cp`.
#pragma once

#include <string>

#include "app/cli/control_exchange.h"

namespace shoal::app {

/// DIR/shoal is replaced in one step, so a container that runs the old one or starts meanwhile is not disturbed.
[[nodiscard]] ControlOutcome install_program(const std::string& directory, bool json);

}  // namespace shoal::app
