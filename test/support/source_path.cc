#include "support/source_path.h"

namespace shoal {

std::string source_path(std::string_view relative) { return std::string(SHOAL_SOURCE_ROOT "/").append(relative); }

}  // namespace shoal
