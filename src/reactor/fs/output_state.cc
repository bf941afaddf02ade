#include "reactor/fs/output_state.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <string>

#include "reactor/fd.h"
#include "reactor/fs/directory.h"

namespace shoal::reactor {
namespace {

/// A length of 0 stands for all bytes from `start` on.
struct flock lock_on(short type, off_t start, off_t length) {
  struct flock lock {};
  lock.l_type = type;
  lock.l_whence = SEEK_SET;
  lock.l_start = start;
  lock.l_len = length;
  return lock;
}

OutputState state_of_pipe(int write_end) {
  pollfd output{write_end, POLLOUT, 0};
  struct flock lock = lock_on(F_WRLCK, 0, 1);
  const bool is_locked = ::fcntl(write_end, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  return {::poll(&output, 1, 0) == 1 && (output.revents & POLLERR) != 0, is_locked ? static_cast<int>(lock.l_len) : 0};
}

}  // namespace

void publish_write_error(int pipe, int error) {
  // The lock's length is the errno.
  const struct flock wanted = lock_on(F_RDLCK, 0, error);
  const struct flock rest = lock_on(F_UNLCK, error, 0);
  if (error != 0) ::fcntl(pipe, F_SETLK, &wanted);
  ::fcntl(pipe, F_SETLK, &rest);
}

OutputState stdout_state_of(pid_t pid) {
  const std::string path = "/proc/" + std::to_string(pid) + "/fd/1";
  const std::string target = link_target(path);
  if (!(target.empty() ? link_target("/proc/self/fd/1") : target).starts_with("pipe:")) return {};
  if (target.empty()) return state_of_pipe(STDOUT_FILENO);
  const OwnedFd theirs(::open(path.c_str(), O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
  if (theirs.open()) return state_of_pipe(theirs.get());
  // Another user may have created the pipe, as a container's runtime does.
  return target == link_target("/proc/self/fd/1") ? state_of_pipe(STDOUT_FILENO) : OutputState{};
}

}  // namespace shoal::reactor
