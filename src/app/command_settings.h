// Loads a command's settings, including the defaults and checks that depend on this host's name, addresses and files.
#pragma once

#include <span>
#include <string>

#include "app/common/settings_input.h"
#include "cli/command.h"
#include "config/load.h"

namespace shoal::app {

[[nodiscard]] config::Loaded load_command_settings(const cli::Invocation& invocation,
                                                   std::span<const std::string> environment, SettingsInput& input);

}  // namespace shoal::app
