#include "reactor/output.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/joined.h"

namespace shoal::reactor {
namespace {

bool has_reader(int fd) {
  struct stat info {};
  return ::isatty(fd) == 1 || (::fstat(fd, &info) == 0 && (S_ISFIFO(info.st_mode) || S_ISSOCK(info.st_mode)));
}

}  // namespace

OwnedFd reopen_without_waiting(int fd) {
  if (!has_reader(fd) || (::fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY) return {};
  const auto path = joined<FixedString<32>>("/proc/self/fd/", fd, std::string_view("\0", 1));
  return OwnedFd(::open(path.view().data(), O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
}

void stop_waiting_for_reader(int fd) {
  if (const OwnedFd own = reopen_without_waiting(fd); own.open()) {
    ::dup2(own.get(), fd);
  } else if (has_reader(fd) && ::isatty(fd) != 1) {
    // Never set O_NONBLOCK on a shared terminal, because the user's shell expects it to block.
    ::fcntl(fd, F_SETFL, ::fcntl(fd, F_GETFL) | O_NONBLOCK);
  }
}

bool is_output_full(int fd) {
  pollfd room{fd, POLLOUT, 0};
  return ::poll(&room, 1, 0) == 0;
}

}  // namespace shoal::reactor
