// Identifies the commit from which this program was built.
#pragma once

namespace shoal::app {

/// Returns the output of the script packaging/release/commit at build time.
[[nodiscard]] const char* source_commit();

}  // namespace shoal::app
