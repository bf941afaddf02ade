#include "reactor/fs/relayed_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/time.h"
#include "reactor/fd.h"
#include "reactor/fs/directory.h"

namespace shoal::reactor {
namespace {

// logrotate renames the file and then creates a new one, which fails if the relay has been quicker. So the relay keeps
// writing to the renamed file for this long before it creates one itself.
constexpr Duration kRotationPatience = 1s;

bool is_one_inode(const struct stat& one, const struct stat& other) {
  return one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

}  // namespace

RelayedFile::RelayedFile(int fd, const RelayReport& report)
    : fd_(fd), report_(report), path_(link_target("/proc/self/fd/" + std::to_string(fd))) {
  // Without O_APPEND, a file that another program has truncated would get a hole of its former size.
  ::fcntl(fd, F_SETFL, ::fcntl(fd, F_GETFL) | O_APPEND);
  struct stat open {};
  struct stat named {};
  can_follow_ = ::fstat(fd, &open) == 0 && ::lstat(path_.c_str(), &named) == 0 && is_one_inode(open, named);
}

bool RelayedFile::follow_rotation() {
  struct stat open {};
  struct stat named {};
  if (!can_follow_ || ::fstat(fd_, &open) != 0) return false;
  const bool exists = ::lstat(path_.c_str(), &named) == 0;
  if (exists && is_one_inode(open, named)) {
    missing_since_.reset();
    has_reopen_failed_ = false;
    return false;
  }
  if (!exists && open.st_nlink > 0) {
    const auto now = std::chrono::steady_clock::now();
    if (!missing_since_) missing_since_ = now;
    if (now - *missing_since_ < kRotationPatience) return false;
  }
  const Result<void> reopened = reopen(open.st_mode & DEFFILEMODE);
  if (reopened.ok()) missing_since_.reset();
  if (!std::exchange(has_reopen_failed_, !reopened.ok()) && !reopened.ok()) {
    report_({.kind = RelayNews::Kind::kCannotReopen, .file = path_, .reason = reopened.error().message});
  }
  return reopened.ok();
}

Result<void> RelayedFile::reopen(mode_t mode) const {
  // Others may be able to write in the log's directory. They must not lead a relay of root's to another file with a
  // link, or block it with a FIFO.
  const OwnedFd next(
      ::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, mode));
  struct stat info {};
  if (!next.open() || ::fstat(next.get(), &info) != 0) return Error{errno, std::strerror(errno)};
  if (!S_ISREG(info.st_mode) || info.st_nlink > 1) return Error{EINVAL, "it is not a regular file with one name"};
  struct stat old {};
  struct stat errors {};
  if (::fstat(fd_, &old) == 0 && ::fstat(STDERR_FILENO, &errors) == 0 && is_one_inode(old, errors)) {
    ::dup2(next.get(), STDERR_FILENO);
  }
  ::dup2(next.get(), fd_);
  return {};
}

void RelayedFile::write(std::string_view text) {
  const bool was_failing = write_error_ != 0;
  // A full disk can cut a line, which the next one must not continue.
  bool works = !was_failing || !ends_inside_line_ || ::write(fd_, "\n", 1) == 1;
  if (works && was_failing) ends_inside_line_ = false;
  while (works && !text.empty()) {
    const ssize_t size = ::write(fd_, text.data(), text.size());
    works = size > 0;
    if (!works) break;
    ends_inside_line_ = text[static_cast<std::size_t>(size) - 1] != '\n';
    text.remove_prefix(static_cast<std::size_t>(size));
  }
  write_error_ = works ? 0 : errno;
  lost_lines_ += static_cast<std::uint64_t>(std::count(text.begin(), text.end(), '\n'));
  if (was_failing == !works) return;
  if (works) {
    report_({.kind = RelayNews::Kind::kWritesAgain, .file = path_, .lost_lines = std::exchange(lost_lines_, 0)});
  } else {
    report_({.kind = RelayNews::Kind::kCannotWrite, .file = path_, .reason = std::strerror(write_error_)});
  }
}

}  // namespace shoal::reactor
