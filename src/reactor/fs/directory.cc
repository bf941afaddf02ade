#include "reactor/fs/directory.h"

#include <dirent.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

namespace shoal::reactor {

Result<std::vector<std::string>> regular_files_in(const std::string& directory, std::size_t entries_max) {
  const auto failure = [&](int code) { return Error{code, "cannot list " + directory + ": " + std::strerror(code)}; };
  DIR* const entries = ::opendir(directory.c_str());
  if (entries == nullptr) return failure(errno);
  std::vector<std::string> out;
  std::size_t count = 0;
  for (const dirent* entry = nullptr; (entry = ::readdir(entries)) != nullptr && ++count <= entries_max;) {
    struct stat info {};
    const bool is_regular = ::fstatat(::dirfd(entries), entry->d_name, &info, 0) == 0 && S_ISREG(info.st_mode);
    if (is_regular) out.emplace_back(entry->d_name);
  }
  ::closedir(entries);
  if (count > entries_max) return failure(EFBIG);
  return out;
}

std::optional<uid_t> owner_of(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return std::nullopt;
  return info.st_uid;
}

bool is_same_file(const std::string& one, const std::string& other) {
  struct stat first {};
  struct stat second {};
  return ::stat(one.c_str(), &first) == 0 && ::stat(other.c_str(), &second) == 0 && first.st_dev == second.st_dev &&
         first.st_ino == second.st_ino;
}

std::string real_path(const std::string& path) {
  char* real = ::realpath(path.c_str(), nullptr);
  if (real == nullptr) return path;
  std::string out(real);
  std::free(real);
  return out;
}

}  // namespace shoal::reactor
