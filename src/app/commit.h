// Which sources this program was built from.
#pragma once

namespace shoal::app {

/// What packaging/release/commit printed during the build.
[[nodiscard]] const char* source_commit();

}  // namespace shoal::app
