#include "reactor/output.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "base/joined.h"
#include "reactor/fs/stall_guard.h"
#include "reactor/system.h"

namespace shoal::reactor {
namespace {

bool has_reader(int fd) {
  struct stat info {};
  return ::isatty(fd) == 1 || (::fstat(fd, &info) == 0 && (S_ISFIFO(info.st_mode) || S_ISSOCK(info.st_mode)));
}

std::string link_to(int fd) { return "/proc/self/fd/" + std::to_string(fd); }

}  // namespace

OwnedFd reopen_without_waiting(int fd) {
  if (!has_reader(fd) || (::fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY) return {};
  const auto path = joined<FixedString<32>>("/proc/self/fd/", fd, std::string_view("\0", 1));
  return OwnedFd(::open(path.view().data(), O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
}

void stop_waiting_for_reader(int fd) {
  if (const OwnedFd own = reopen_without_waiting(fd); own.open()) {
    ::dup2(own.get(), fd);
  } else if (has_reader(fd) && ::isatty(fd) != 1) {  // A shell would not expect it of its terminal.
    ::fcntl(fd, F_SETFL, ::fcntl(fd, F_GETFL) | O_NONBLOCK);
  }
}

bool is_output_full(int fd) {
  pollfd room{fd, POLLOUT, 0};
  return ::poll(&room, 1, 0) == 0;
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
