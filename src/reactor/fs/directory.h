// Names in the file system. Every call blocks for as long as a local disk takes; for others see stall_guard.h.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace shoal::reactor {

/// The names of the regular files in it, and of links to such, in no order. `code` of the error is ENOTDIR for what is
/// no directory, EFBIG when it has more than `entries_max` entries.
[[nodiscard]] Result<std::vector<std::string>> regular_files_in(const std::string& directory, std::size_t entries_max);
/// The same for its subdirectories.
[[nodiscard]] Result<std::vector<std::string>> directories_in(const std::string& directory, std::size_t entries_max);
/// One that is not there, or cannot be removed, is left as it is.
void remove_file(const std::string& path);
/// Nothing when there is no such file.
[[nodiscard]] std::optional<uid_t> owner_of(const std::string& path);
/// Both exist and are one file or directory.
[[nodiscard]] bool is_same_file(const std::string& one, const std::string& other);
/// Absolute and without links; `path` itself where that cannot be found out.
[[nodiscard]] std::string real_path(const std::string& path);

}  // namespace shoal::reactor
