// Finds out whether a file's permissions keep out every user but root. The call blocks.
#pragma once

#include <string>

namespace shoal::reactor {

/// Returns true if root owns the file, or a directory in its absolute `path`, and admits neither other users nor a
/// group besides its own. Returns false if the file cannot be inspected.
[[nodiscard]] bool is_only_for_root(const std::string& path);
/// Returns true if no user but root can change which bytes `path` leads to, by the file itself or by a directory or
/// symlink on the way. The file need not exist.
[[nodiscard]] bool can_only_root_change(const std::string& path);

}  // namespace shoal::reactor
