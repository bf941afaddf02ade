#include "reactor/fs/file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <utility>

#include "base/check.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/socket_address.h"
#include "reactor/system.h"

namespace shoal::reactor {

namespace {

constexpr std::size_t kPieceBytes = 16 * 1024;

const char* advice(int code) {
  switch (code) {
    case ENOENT: return "; check the path, and that its directory exists";
    case EACCES:
    case EPERM: return "; change the owner or the mode, or use another path";
    case EROFS: return "; the file system is read-only: use a writable path";
    case ENOSPC:
    case EDQUOT: return "; free some space, or use another path";
    case EBUSY: return "; it is a mount point: mount its directory instead";
    case ENOTDIR: return "; a component of the path is not a directory";
    default: return "";
  }
}

Error file_error(int code, const std::string& doing, const std::string& path) {
  Error error = system_error(code, "cannot " + doing + " " + path);
  error.message += advice(code);
  return error;
}

std::string directory_of(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

/// A rename is only sure to be on the disk once its directory is.
Result<void> sync_directory(const std::string& directory) {
  const OwnedFd fd(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd.open()) return file_error(errno, "open the directory", directory);
  // Some file systems cannot sync a directory and say EINVAL; then there is nothing more to be done.
  if (::fsync(fd.get()) != 0 && errno != EINVAL && errno != EROFS) return file_error(errno, "sync", directory);
  return {};
}

/// False with errno when not all could be written.
bool write_all(int fd, Bytes bytes) {
  while (!bytes.empty()) {
    const ssize_t size = ::write(fd, bytes.data(), bytes.size());
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return false;
    if (size == 0) {
      errno = EIO;
      return false;
    }
    bytes = bytes.subspan(static_cast<std::size_t>(size));
  }
  return true;
}

/// The file that a symbolic link leads to, so that the link stays one. A link to nothing is left as it stands.
std::string link_to(int fd) { return "/proc/self/fd/" + std::to_string(fd); }

}  // namespace

Result<void> read_file_pieces(const std::string& path, std::uint64_t size_max_bytes,
                              const std::function<void(Bytes)>& on_bytes) {
  // O_NONBLOCK: a FIFO in the place of a file must not hold up the program for ever.
  const OwnedFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
  if (!fd.open()) return file_error(errno, "read", path);
  struct stat info {};
  if (::fstat(fd.get(), &info) != 0) return file_error(errno, "read", path);
  if (S_ISDIR(info.st_mode)) return file_error(EISDIR, "read", path);
  if (!S_ISREG(info.st_mode)) return Error{EINVAL, "cannot read " + path + ": it is not a regular file"};
  std::uint64_t total = 0;
  std::uint8_t piece[kPieceBytes];
  for (;;) {
    const ssize_t size = ::read(fd.get(), piece, sizeof piece);
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return file_error(errno, "read", path);
    if (size == 0) return {};
    total += static_cast<std::uint64_t>(size);
    if (total > size_max_bytes) {
      return Error{EFBIG, path + " has more than " + std::to_string(size_max_bytes) +
                              " bytes, which is the limit; check that this is the right file"};
    }
    on_bytes(Bytes(piece, static_cast<std::size_t>(size)));
  }
}

Result<std::string> read_file(const std::string& path, std::size_t size_max_bytes) {
  if (may_stall(path)) return call_guarded(path, [&] { return read_file(path, size_max_bytes); });
  std::string out;
  const Result<void> read = read_file_pieces(path, size_max_bytes, [&](Bytes bytes) { out += as_text(bytes); });
  if (!read.ok()) return read.error();
  return out;
}

FileMark mark_of(const std::string& path) {
  return guarded_value(path, FileMark{}, [&path]() -> FileMark {
    struct stat info {};
    if (::stat(path.c_str(), &info) != 0) return {};
    return {info.st_dev, info.st_ino, info.st_mtim.tv_sec * std::int64_t{1'000'000'000} + info.st_mtim.tv_nsec,
            info.st_size};
  });
}

Result<void> replace_file(const std::string& path, std::string_view content, mode_t mode) {
  const std::string target = real_path(path);
  char random[24];
  std::snprintf(random, sizeof random, ".%016llx", static_cast<unsigned long long>(entropy_u64()));
  const std::string temporary = target + random;
  // O_EXCL: nobody else's file, and no link that somebody put there.
  OwnedFd fd(::open(temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, S_IRUSR | S_IWUSR));
  if (!fd.open()) return file_error(errno, "write", path);
  const auto fail = [&](const char* doing) {
    const int code = errno;
    (void)::unlink(temporary.c_str());
    return file_error(code, doing, path);
  };
  if (::fchmod(fd.get(), mode) != 0) return fail("set the mode of");
  if (!write_all(fd.get(), as_bytes(content))) return fail("write");
  if (::fsync(fd.get()) != 0) return fail("sync");
  // A late error of a network file system comes with the close.
  if (::close(fd.release()) != 0) return fail("write");
  if (::rename(temporary.c_str(), target.c_str()) != 0) return fail("replace");
  return sync_directory(directory_of(target));
}

namespace {

/// False when somebody who could read the file could not any more.
bool give_owner(int fd, const struct stat& like) {
  if (::fchown(fd, like.st_uid, like.st_gid) == 0) return true;
  const bool has_group = ::fchown(fd, static_cast<uid_t>(-1), like.st_gid) == 0;
  return (like.st_mode & S_IROTH) != 0 || (has_group && (like.st_mode & S_IRGRP) != 0);
}

}  // namespace

Result<void> StagedFile::write(const std::string& path, std::string_view content, const std::string& like) {
  return write(path, content, like, ".new");
}

Result<void> StagedFile::rehearse(const std::string& path, std::string_view content, const std::string& like) {
  struct statx info {};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_TYPE, &info) == 0) {
    if (S_ISDIR(info.stx_mode)) return file_error(EISDIR, "replace", path);
    if ((info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0) return file_error(EBUSY, "replace", path);  // Linux 5.8.
  }
  return write(path, content, like, "." + std::to_string(entropy_u64()));
}

Result<void> StagedFile::write(const std::string& path, std::string_view content, const std::string& like,
                               const std::string& suffix) {
  drop();
  const std::string target = real_path(path);
  const std::string directory = directory_of(target);
  const std::string name = directory + "/." + target.substr(target.rfind('/') + 1) + suffix;
  struct stat old {};
  const bool is_known = ::stat(target.c_str(), &old) == 0 || ::stat(like.c_str(), &old) == 0;
  if (::unlink(name.c_str()) != 0 && errno != ENOENT) return file_error(errno, "write", path);
  OwnedFd fd(::open(name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, S_IRUSR | S_IWUSR));
  if (!fd.open()) return file_error(errno, "write", path);
  path_ = target;
  name_ = name;
  const auto fail = [&](const char* doing) {
    const int code = errno;
    drop();
    return file_error(code, doing, path);
  };
  if (is_known && !give_owner(fd.get(), old)) return fail("keep the owner of");
  if (::fchmod(fd.get(), is_known ? old.st_mode & 07777 : 0644) != 0) return fail("set the mode of");
  if (!write_all(fd.get(), as_bytes(content))) return fail("write");
  if (::close(fd.release()) != 0) return fail("write");
  return {};
}

Result<void> StagedFile::take_place(const std::string& suffix) const {
  SHOAL_ASSERT(is_there());
  const OwnedFd fd(::open(name_.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!fd.open() || ::fsync(fd.get()) != 0) return file_error(errno, "write", path_);
  const std::string kept = path_ + suffix;
  // A file system without links keeps none: the new file matters more.
  if (::unlink(kept.c_str()) == 0 || errno == ENOENT) static_cast<void>(!::link(path_.c_str(), kept.c_str()));
  if (::rename(name_.c_str(), path_.c_str()) != 0) return file_error(errno, "replace", path_);
  return sync_directory(directory_of(path_));
}

void StagedFile::drop() {
  if (!name_.empty()) remove_file(name_);
  name_.clear();
}

std::string StagedFile::hand_over() {
  Packer names;
  names.put(path_);
  names.put(std::exchange(name_, {}));
  return names.take();
}

void StagedFile::take_over(std::string_view handed_over) {
  Unpacker names(handed_over);
  path_ = names.take();
  name_ = names.take();
}

Result<void> make_directory(const std::string& path, mode_t mode) {
  if (::mkdir(path.c_str(), mode) == 0) return {};
  const int code = errno;
  struct stat info {};
  if (code == EEXIST && ::stat(path.c_str(), &info) == 0) {
    if (S_ISDIR(info.st_mode)) return {};
    return file_error(ENOTDIR, "create the directory", path);
  }
  return file_error(code, "create the directory", path);
}

Result<void> make_directories(const std::string& path, mode_t mode) {
  for (std::size_t end = 0; end != std::string::npos;) {
    end = path.find('/', end + 1);
    const std::string directory = path.substr(0, end);
    if (mark_of(directory) != FileMark{}) continue;
    if (Result<void> made = make_directory(directory, mode); !made.ok()) return made;
    if (::chmod(directory.c_str(), mode) != 0) return file_error(errno, "set the mode of", directory);
  }
  return {};
}

Result<void> AppendFile::open(const std::string& path, mode_t mode, Start start) {
  SHOAL_ASSERT(!is_open());
  const int flags = O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NONBLOCK | O_NOCTTY;
  OwnedFd fd(::open(path.c_str(), flags, mode));
  if (!fd.open()) return file_error(errno, "open", path);
  struct stat info {};
  if (::fstat(fd.get(), &info) != 0) return file_error(errno, "open", path);
  if (!S_ISREG(info.st_mode)) return Error{EINVAL, "cannot append to " + path + ": it is not a regular file"};
  if (::flock(fd.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno == EWOULDBLOCK) return Error{EWOULDBLOCK, "cannot append to " + path + ": another program writes to it"};
    return file_error(errno, "lock", path);
  }
  if (start == Start::kEmpty && info.st_size > 0) {
    if (::ftruncate(fd.get(), 0) != 0) return file_error(errno, "empty", path);
    info.st_size = 0;
  }
  fd_ = std::move(fd);
  path_ = path;
  size_bytes_ = static_cast<std::uint64_t>(info.st_size);
  return {};
}

Result<void> AppendFile::adopt(OwnedFd fd, const std::string& path) {
  SHOAL_ASSERT(!is_open());
  struct stat info {};
  if (::fstat(fd.get(), &info) != 0) return file_error(errno, "open", path);
  fd_ = std::move(fd);
  path_ = path;
  size_bytes_ = static_cast<std::uint64_t>(info.st_size);
  return {};
}

Result<void> AppendFile::append(Bytes bytes) {
  SHOAL_ASSERT(is_open());
  if (write_all(fd_.get(), bytes)) {
    size_bytes_ += bytes.size();
    return {};
  }
  Error error = file_error(errno, "append to", path_);
  if (::ftruncate(fd_.get(), static_cast<off_t>(size_bytes_)) != 0)
    error.message += "; truncating failed too, so partial data remains in the file";
  return error;
}

Result<void> AppendFile::sync() const {
  SHOAL_ASSERT(is_open());
  if (::fdatasync(fd_.get()) != 0) return file_error(errno, "sync", path_);
  return {};
}

Result<void> AppendFile::rename_to(const std::string& path) const {
  SHOAL_ASSERT(is_open());
  if (::fsync(fd_.get()) != 0) return file_error(errno, "sync", path_);
  if (::rename(path_.c_str(), path.c_str()) != 0) return file_error(errno, "rename " + path_ + " to", path);
  return sync_directory(directory_of(path));
}

std::int64_t output_file_size(int fd) {
  struct stat info {};
  return !may_stall(link_to(fd)) && ::fstat(fd, &info) == 0 && S_ISREG(info.st_mode) ? info.st_size : -1;
}

std::string read_output_since(int fd, std::int64_t size_before, std::size_t bytes_max) {
  const std::int64_t size = output_file_size(fd);
  if (size < 0 || size_before < 0) return {};
  if (size < size_before) size_before = 0;  // The log has been rotated by truncation.
  const std::int64_t from = std::max(size_before, size - static_cast<std::int64_t>(bytes_max));
  const OwnedFd file(::open(link_to(fd).c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.open()) return {};
  std::string text(static_cast<std::size_t>(size - from), '\0');
  text.resize(static_cast<std::size_t>(std::max<ssize_t>(::pread(file.get(), text.data(), text.size(), from), 0)));
  return text;
}

bool is_journal(int fd) {
  const auto stream = environment_variable("JOURNAL_STREAM");
  struct stat info {};
  return stream && !may_stall(link_to(fd)) && ::fstat(fd, &info) == 0 &&
         *stream == std::to_string(info.st_dev) + ":" + std::to_string(info.st_ino);
}

}  // namespace shoal::reactor
