#include "reactor/fs/directory.h"

#include <dirent.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>

#include "reactor/fs/root_only.h"
#include "reactor/fs/stall_guard.h"

namespace shoal::reactor {

namespace {

Result<std::vector<std::string>> entries_of_type(const std::string& directory, std::size_t entries_max, mode_t type) {
  const auto failure = [&](int code) { return Error{code, "cannot list " + directory + ": " + std::strerror(code)}; };
  DIR* const entries = ::opendir(directory.c_str());
  if (entries == nullptr) return failure(errno);
  std::vector<std::string> out;
  std::size_t count = 0;
  for (const dirent* entry = nullptr; (entry = ::readdir(entries)) != nullptr && ++count <= entries_max;) {
    struct stat info {};
    const std::string_view name = entry->d_name;
    const bool has_type = ::fstatat(::dirfd(entries), entry->d_name, &info, 0) == 0 && (info.st_mode & S_IFMT) == type;
    if (has_type && name != "." && name != "..") out.emplace_back(name);
  }
  ::closedir(entries);
  if (count > entries_max) return failure(EFBIG);
  return out;
}

Result<std::vector<std::string>> guarded_entries(const std::string& directory, std::size_t entries_max, mode_t type) {
  if (!may_stall(directory)) return entries_of_type(directory, entries_max, type);
  const Result<std::string> packed = call_guarded(directory, [&]() -> Result<std::string> {
    const Result<std::vector<std::string>> names = entries_of_type(directory, entries_max, type);
    if (!names.ok()) return names.error();
    Packer out;
    for (const std::string& name : names.value()) out.put(name);
    return out.take();
  });
  if (!packed.ok()) return packed.error();
  std::vector<std::string> out;
  for (Unpacker names(packed.value()); !names.at_end();) out.emplace_back(names.take());
  return out;
}

std::optional<struct stat> status_of(const std::string& path) {
  return guarded_value<std::optional<struct stat>>(path, std::nullopt, [&path] {
    struct stat info {};
    return ::stat(path.c_str(), &info) == 0 ? std::optional(info) : std::nullopt;
  });
}

std::string open_part_of(const std::string& path, int& links_left) {
  for (std::size_t end = 0; end != std::string::npos;) {
    end = path.find('/', end + 1);
    std::string part = path.substr(0, end);
    if (const std::string target = link_target(part); !target.empty()) {
      const std::string base = target.starts_with('/') ? "" : part.substr(0, part.rfind('/') + 1);
      if (--links_left < 0) return part;
      if (std::string open = open_part_of(base + target, links_left); !open.empty()) return open;
    }
    const std::optional<struct stat> info = status_of(part);
    if (!info) return {};
    // If the file has an access control list, the group's bits show what the users in that list may do at most.
    const bool is_group_root = info->st_gid == 0 && ::getxattr(part.c_str(), "system.posix_acl_access", nullptr, 0) < 0;
    if (info->st_uid != 0 || (info->st_mode & (is_group_root ? S_IWOTH : S_IWOTH | S_IWGRP)) != 0) return part;
  }
  return {};
}

}  // namespace

std::string part_open_to_others(const std::string& path) {
  int links_left = 40;  // Linux follows no more than these.
  return open_part_of(path.starts_with('/') ? path : real_path(".") + "/" + path, links_left);
}

Result<std::vector<std::string>> regular_files_in(const std::string& directory, std::size_t entries_max) {
  return guarded_entries(directory, entries_max, S_IFREG);
}

Result<std::vector<std::string>> directories_in(const std::string& directory, std::size_t entries_max) {
  return guarded_entries(directory, entries_max, S_IFDIR);
}

void remove_file(const std::string& path) {
  static_cast<void>(guarded_value(path, -1, [&path] { return ::unlink(path.c_str()); }));
}

std::optional<uid_t> owner_of(const std::string& path) {
  const std::optional<struct stat> info = status_of(path);
  return info ? std::optional(info->st_uid) : std::nullopt;
}

bool is_only_for_root(const std::string& path) {
  if (!status_of(path)) return false;
  for (std::string rest = path; rest.starts_with('/'); rest.resize(rest.rfind('/'))) {
    const std::optional<struct stat> info = status_of(rest);
    if (!info || info->st_uid != 0) continue;
    const mode_t needed = S_ISDIR(info->st_mode) ? S_IXOTH : S_IROTH;
    const mode_t granted = info->st_mode | (info->st_gid != 0 ? info->st_mode >> 3 : 0);
    if ((granted & needed) == 0) return true;
  }
  return false;
}

bool is_read_only(const std::string& path) {
  return !may_stall(path) && ::access(path.c_str(), W_OK) != 0 && errno == EROFS;
}

bool is_same_file(const std::string& one, const std::string& other) {
  const std::optional<struct stat> first = status_of(one);
  const std::optional<struct stat> second = first ? status_of(other) : std::nullopt;
  return first && second && first->st_dev == second->st_dev && first->st_ino == second->st_ino;
}

std::string real_path(const std::string& path) {
  if (may_stall(path)) {
    const Result<std::string> found = call_guarded(path, [&path] { return real_path(path); });
    return found.ok() ? found.value() : path;
  }
  char* real = ::realpath(path.c_str(), nullptr);
  if (real == nullptr) return path;
  std::string out(real);
  std::free(real);
  return out;
}

bool make_link(const std::string& path, const std::string& target) {
  const auto make = [&] { return ::symlink(target.c_str(), path.c_str()) == 0; };
  return guarded_value(path, false, make);
}

std::string link_target(const std::string& path) {
  if (may_stall(path)) {
    const Result<std::string> found = call_guarded(path, [&path] { return link_target(path); });
    return found.ok() ? found.value() : std::string();
  }
  char text[PATH_MAX];
  const ssize_t size = ::readlink(path.c_str(), text, sizeof text);
  return size > 0 ? std::string(text, static_cast<std::size_t>(size)) : std::string();
}

}  // namespace shoal::reactor
