// Lists directories, and inspects and removes files. All calls block. On a remote file system that hangs, they can time
// out as described in stall_guard.h.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace shoal::reactor {

/// Returns the unsorted names of the directory's regular files, including symlinks to regular files. Fails with ENOTDIR
/// if the path is not a directory, and with EFBIG if it has more than `entries_max` entries.
[[nodiscard]] Result<std::vector<std::string>> regular_files_in(const std::string& directory, std::size_t entries_max);
/// Works like regular_files_in(), but returns subdirectories.
[[nodiscard]] Result<std::vector<std::string>> directories_in(const std::string& directory, std::size_t entries_max);
/// Removes the file, ignoring all errors.
void remove_file(const std::string& path);
/// Returns nullopt if the file does not exist or cannot be accessed.
[[nodiscard]] std::optional<uid_t> owner_of(const std::string& path);
/// Returns true if the path is on a local file system that is mounted read-only.
[[nodiscard]] bool is_read_only(const std::string& path);
/// Returns true if both paths exist and refer to the same file or directory.
[[nodiscard]] bool is_same_file(const std::string& one, const std::string& other);
/// Returns the absolute path with symlinks resolved, or `path` unchanged on failure.
[[nodiscard]] std::string real_path(const std::string& path);
/// Returns the text of a symlink, or an empty string if `path` is no symlink or cannot be read.
[[nodiscard]] std::string link_target(const std::string& path);
/// Creates a symlink at `path`. Returns false if that fails, as it does if `path` exists.
[[nodiscard]] bool make_link(const std::string& path, const std::string& target);

}  // namespace shoal::reactor
