// The commands that ask a running shoal one question, and its answer for people or as JSON.
#pragma once

#include <string>

#include "app/cli/control_exchange.h"
#include "config/cli.h"
#include "config/load.h"

namespace shoal::app {

/// REQUIRES: config::asks_running(command.kind); `loaded` has no errors. Waits for the answer, ControlServer's longest
/// and some more. `key_input` is read when the key is "-".
[[nodiscard]] ControlOutcome run_control_command(const config::Command& command, const config::Loaded& loaded,
                                                 int key_input);

/// What an answer means for people. `status` and `body` are HTTP's.
[[nodiscard]] ControlOutcome tell_answer(const config::Command& command, int status, const std::string& body);

}  // namespace shoal::app
