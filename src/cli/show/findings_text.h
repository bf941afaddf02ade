// Formats the findings of `shoal doctor`.
#pragma once

#include <string>
#include <vector>

#include "admin/findings.h"
#include "cli/outcome.h"

namespace shoal::cli {

/// Returns the output and the exit code, which is 1 if any finding is an error or a warning. `asked` describes what was
/// checked, and is appended to the summary line. If `names_nodes` is true, each finding names the node that reported
/// it.
[[nodiscard]] Outcome tell_findings(const std::vector<admin::Finding>& found, const std::string& asked,
                                    bool names_nodes, Format format);

}  // namespace shoal::cli
