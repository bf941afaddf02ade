// Implements the flag --watch, which repeats a command until the user ends it.
#pragma once

#include <functional>

#include "app/cli/client/client.h"

namespace shoal::app {

/// Prints the outcome of `show` every two seconds. Each call gets a new client, so it chooses its shoal again. Stops if
/// `show` fails without output, or if writing to stdout fails.
[[nodiscard]] cli::Outcome print_repeatedly(Client& client, const std::function<cli::Outcome(Client&)>& show);

}  // namespace shoal::app
