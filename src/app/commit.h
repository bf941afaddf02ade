// Identifies the commit from which this program was built.
#pragma once

namespace shoal::app {

/// Returns the commit as packaging/release/commit determined it at build time, or "unknown".
[[nodiscard]] const char* source_commit();

}  // namespace shoal::app
