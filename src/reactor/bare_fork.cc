#include "reactor/bare_fork.h"

#include <dirent.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <csignal>
#include <string_view>

namespace shoal::reactor {
namespace {

// Closes the descriptors in [first, end), one by one if close_range (Linux 5.9) is unavailable.
void close_span(int first, int end) {
  if (first >= end || ::syscall(SYS_close_range, first, end - 1, 0U) == 0) return;
  for (int fd = first; fd < end; ++fd) ::close(fd);
}

}  // namespace

pid_t fork_bare(std::array<int, 3> kept_fds) {
  const pid_t parent = ::getpid();
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, &before);
  const pid_t pid = ::fork();
  if (pid != 0) {
    ::sigprocmask(SIG_SETMASK, &before, nullptr);
    return pid;
  }
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && ::getppid() != parent) ::_exit(1);
  // Close inherited descriptors, because the child's copy of a socket would keep the connection open, or the port
  // bound, after the parent has closed it.
  const int last_kept = *std::max_element(kept_fds.begin(), kept_fds.end());
  int first = STDERR_FILENO + 1;
  for (int fd = first; fd <= last_kept; ++fd) {
    if (std::find(kept_fds.begin(), kept_fds.end(), fd) == kept_fds.end()) continue;
    close_span(first, fd);
    first = fd + 1;
  }
  if (::syscall(SYS_close_range, first, ~0U, 0U) != 0) close_span(first, end_of_open_fds());
  return 0;
}

int end_of_open_fds() {
  DIR* const entries = ::opendir("/proc/self/fd");
  if (entries == nullptr) return static_cast<int>(std::min<long>(::sysconf(_SC_OPEN_MAX), 65536));
  int end = 1024;
  while (const dirent* entry = ::readdir(entries)) {
    const std::string_view name = entry->d_name;
    int fd = 0;
    std::from_chars(name.data(), name.data() + name.size(), fd);
    end = std::max(end, fd + 1);
  }
  ::closedir(entries);
  return end;
}

void close_all_but(int first, int keep, int end) {
  close_span(first, keep);
  const int above = std::max(first, keep + 1);
  if (::syscall(SYS_close_range, above, ~0U, 0U) != 0) close_span(above, end);
}

}  // namespace shoal::reactor
