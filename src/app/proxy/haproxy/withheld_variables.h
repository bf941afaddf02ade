// Applies the rule of proxy/haproxy_variables.h to this process. HAProxy keeps its environment across reloads, so the
// choice is made once, by the parent process of `shoal proxy`, which hands it to every sidecar that it starts.
#pragma once

#include "config/config.h"

namespace shoal::app {

/// Call this before HAProxy is run for any purpose. It blocks.
void choose_withheld_variables(const config::Config& config);

/// If this proxy will take over a running HAProxy, as with --replace, this also withholds the variables that were
/// withheld from that one. It blocks.
void withhold_what_haproxy_lacks(const config::Config& config);

}  // namespace shoal::app
