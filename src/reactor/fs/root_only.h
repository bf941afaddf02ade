// Finds out whether a file's permissions keep out every user but root. The call blocks.
#pragma once

#include <string>

namespace shoal::reactor {

/// Returns true if root owns the file, or a directory in its absolute `path`, and admits neither other users nor a
/// group besides its own. Returns false if the file cannot be inspected.
[[nodiscard]] bool is_only_for_root(const std::string& path);
/// Returns the file, or the directory on the way to it, through which a user other than root can change which bytes
/// `path` leads to. Returns an empty string if there is none. The file need not exist.
[[nodiscard]] std::string part_open_to_others(const std::string& path);

}  // namespace shoal::reactor
