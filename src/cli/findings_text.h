// How `shoal doctor` prints its findings.
#pragma once

#include <string>
#include <vector>

#include "admin/findings.h"
#include "cli/outcome.h"

namespace shoal::cli {

/// The exit code is 1 if there is an error or a warning. `asked` ends the last line of the text. With `names_nodes`,
/// each finding says which shoal has made it.
[[nodiscard]] Outcome tell_findings(const std::vector<admin::Finding>& found, const std::string& asked,
                                    bool names_nodes, Format format);

}  // namespace shoal::cli
