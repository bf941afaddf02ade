// Where the tests find files of the repository.
#pragma once

#include <string>
#include <string_view>

namespace shoal {

/// `relative`: from the top of the repository. One small object file holds that folder's path, so that the compiler
/// cache serves all others to any checkout.
[[nodiscard]] std::string source_path(std::string_view relative);

}  // namespace shoal
