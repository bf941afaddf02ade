#include "reactor/fs/output_relay.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <string>

#include "reactor/bare_fork.h"
#include "reactor/fs/directory.h"
#include "reactor/fs/mounts.h"
#include "reactor/output.h"

namespace shoal::reactor {
namespace {

constexpr int kRelayPipeBytes = 1 << 20;  // The most that an ordinary user gets. It bridges a short stall.

std::string path_of_descriptor(int fd) { return "/proc/self/fd/" + std::to_string(fd); }

void become_relay(int to) {
  ::prctl(PR_SET_NAME, "shoal-log");
  ::setpgid(0, 0);  // HAProxy survives a kill of shoal's process group, and still needs its log.
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fd != to) ::close(fd);
  }
}

void copy_until_end(int from, int to) {
  std::array<char, 65'536> piece{};
  for (ssize_t size = 0; (size = ::read(from, piece.data(), piece.size())) > 0;) {
    static_cast<void>(!::write(to, piece.data(), static_cast<std::size_t>(size)));  // A full disk loses lines.
  }
}

void copy_lines_until_end(int from, const FilteredStderr::Drops& drops) {
  constexpr std::size_t kLineBytesMax = 65'536;  // A longer line is passed on in pieces.
  stop_waiting_for_reader(STDERR_FILENO);
  std::string line;
  const auto pass_on = [&] {
    const bool is_dropped = line == "\n" || (line.ends_with('\n') && drops({line.data(), line.size() - 1}));
    if (!is_dropped) static_cast<void>(!::write(STDERR_FILENO, line.data(), line.size()));
    line.clear();
  };
  std::array<char, 4096> piece{};
  for (ssize_t size = 0; (size = ::read(from, piece.data(), piece.size())) > 0;) {
    for (const char c : std::string_view(piece.data(), static_cast<std::size_t>(size))) {
      line += c;
      if (c == '\n' || line.size() == kLineBytesMax) pass_on();
    }
  }
  if (!line.empty()) pass_on();
}

/// Starts a process that keeps only the descriptor `to`, and calls `copy` with the reading end of a new pipe. Returns
/// the writing end, which is not open after a failure.
OwnedFd start_relay(int to, const std::function<void(int from)>& copy) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return {};
  const OwnedFd reading(ends[0]);
  OwnedFd writing(ends[1]);
  ::fcntl(writing.get(), F_SETPIPE_SZ, kRelayPipeBytes);
  // The relay is a grandchild: it must outlive this process, which ends all its children on the way out.
  const pid_t child = fork_bare({reading.get(), -1, -1});
  if (child == 0) {
    const pid_t grandchild = ::fork();
    if (grandchild == 0) {
      become_relay(to);
      copy(reading.get());
    }
    ::_exit(grandchild >= 0 ? 0 : 1);
  }
  int status = 1;
  while (child > 0 && ::waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  if (status != 0) return {};
  return writing;
}

void relay(int fd) {
  const OwnedFd writing = start_relay(fd, [fd](int from) { copy_until_end(from, fd); });
  if (writing.open()) ::dup2(writing.get(), fd);
}

}  // namespace

void relay_remote_output() {
  if (::getpid() == 1) return;  // The relay would be a child, and would die with this process.
  RemoteMounts mounts;
  const auto is_remote_file = [&mounts](int fd) {
    struct stat info {};
    return !mounts.on_way_to(path_of_descriptor(fd)).empty() && ::fstat(fd, &info) == 0 && S_ISREG(info.st_mode);
  };
  if (is_remote_file(STDOUT_FILENO)) {
    const bool is_one_file = is_same_file(path_of_descriptor(STDOUT_FILENO), path_of_descriptor(STDERR_FILENO));
    relay(STDOUT_FILENO);
    if (is_one_file) ::dup2(STDOUT_FILENO, STDERR_FILENO);
  }
  if (is_remote_file(STDERR_FILENO)) relay(STDERR_FILENO);
}

void relay_appended_stdout() {
  struct stat info {};
  if (::fstat(STDOUT_FILENO, &info) != 0 || !S_ISREG(info.st_mode)) return;
  if ((::fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND) == 0) return;
  ::lseek(STDOUT_FILENO, 0, SEEK_END);  // This saves the earlier lines even where there can be no relay.
  if (::getpid() != 1) relay(STDOUT_FILENO);
}

FilteredStderr::FilteredStderr(const Drops& drops)
    : pipe_(start_relay(STDERR_FILENO, [&drops](int from) { copy_lines_until_end(from, drops); })) {
  if (pipe_.open()) ::fcntl(pipe_.get(), F_SETFL, O_NONBLOCK);
}

void FilteredStderr::flush() const {
  int rounds_left = 100;
  const auto wait_until_read = [&] {
    constexpr int kRoundMs = 2;
    int unread = 0;
    while (::ioctl(fd(), FIONREAD, &unread) == 0 && unread > 0 && rounds_left-- > 0) ::poll(nullptr, 0, kRoundMs);
  };
  if (!pipe_.open()) return;
  wait_until_read();
  // The relay reads this empty line only after it has written all that it read before.
  if (::write(fd(), "\n", 1) == 1) wait_until_read();
}

}  // namespace shoal::reactor
