// Locates files of the source repository for tests.
#pragma once

#include <string>
#include <string_view>

namespace shoal {

/// Returns the full path of a file, given its path relative to the repository's root. The root is compiled only into
/// source_path.cc, so that checkouts in different directories can share all other objects in the compiler cache.
[[nodiscard]] std::string source_path(std::string_view relative);

}  // namespace shoal
