// The weights that rules and zones ask for, for the servers of the written file. See share_weights.h for the runtime
// socket's.
#pragma once

#include <vector>

#include "haproxy/config/config_template.h"
#include "sidecar/core.h"

namespace shoal::sidecar {

/// `lines` have their tasks' own weights. `standing` is what the file has now.
void apply_shares(Instant now, const Core& core, const std::vector<haproxy::FileServer>& standing,
                  std::vector<haproxy::FileServer>& lines);

}  // namespace shoal::sidecar
