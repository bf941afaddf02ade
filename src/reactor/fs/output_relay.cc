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
#include "reactor/fs/output_state.h"
#include "reactor/fs/relay_input.h"
#include "reactor/fs/relayed_file.h"
#include "reactor/output.h"

namespace shoal::reactor {
namespace {

// A large pipe absorbs log output while the file system stalls briefly. 1 MiB is the maximum for unprivileged users.
constexpr int kRelayPipeBytes = 1 << 20;
// The relay lets lines collect for this long. A write that wakes the relay can cost HAProxy's thread its core while it
// holds the lock of the descriptor, and the other threads then drop their lines. Even a pipe of the default size has
// room for this time at 50,000 lines a second.
constexpr int kRelayRestMs = 5;

std::string path_of_descriptor(int fd) { return "/proc/self/fd/" + std::to_string(fd); }

void become_relay(int to) {
  ::prctl(PR_SET_NAME, "shoal-log");
  // Leave shoal's process group, because HAProxy survives when that group is killed and still needs us to copy its log.
  ::setpgid(0, 0);
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO}) {
    if (fd != to) ::close(fd);
  }
}

void copy_until_end(RelayInput& from, RelayedFile to) {
  std::array<char, 65'536> piece{};
  for (std::string_view text; !(text = from.read(piece)).empty();) {
    // The spare would keep the old file open, and with it its space on the disk.
    if (to.follow_rotation()) from.end_spare();
    const bool was_failing = to.write_error() != 0;
    to.write(text);
    if (was_failing || to.write_error() != 0) publish_write_error(from.pipe(), to.write_error());
    if (text.size() < piece.size() / 2) ::poll(nullptr, 0, kRelayRestMs);
  }
}

void copy_lines_until_end(RelayInput& from, const FilteredStderr::Drops& drops) {
  constexpr std::size_t kLineBytesMax = 65'536;  // A longer line is passed on in pieces.
  stop_waiting_for_reader(STDERR_FILENO);
  std::string line;
  const auto pass_on = [&] {
    const bool is_dropped = line == "\n" || (line.ends_with('\n') && drops({line.data(), line.size() - 1}));
    if (!is_dropped) static_cast<void>(!::write(STDERR_FILENO, line.data(), line.size()));
    line.clear();
  };
  std::array<char, 4096> piece{};
  for (std::string_view text; !(text = from.read(piece)).empty();) {
    for (const char c : text) {
      line += c;
      if (c == '\n' || line.size() == kLineBytesMax) pass_on();
    }
  }
  if (!line.empty()) pass_on();
}

/// Creates a pipe and starts a relay process, which calls `copy` with the read end. The only other descriptors that the
/// relay keeps are `to` and stderr. Returns the write end, or a closed OwnedFd on failure.
OwnedFd start_relay(int to, const RelayReport& report, const std::function<void(RelayInput& from)>& copy) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return {};
  const OwnedFd reading(ends[0]);
  OwnedFd writing(ends[1]);
  ::fcntl(writing.get(), F_SETPIPE_SZ, kRelayPipeBytes);
  // Fork twice, because the relay must outlive this process, which kills its direct children when it exits.
  const pid_t child = fork_bare({reading.get(), -1, -1});
  if (child == 0) {
    const pid_t grandchild = ::fork();
    if (grandchild == 0) {
      become_relay(to);
      RelayInput input(reading.get(), report);
      copy(input);
    }
    ::_exit(grandchild >= 0 ? 0 : 1);
  }
  int status = 1;
  while (child > 0 && ::waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  if (status != 0) return {};
  return writing;
}

void relay(int fd, const RelayReport& report) {
  const OwnedFd writing = start_relay(fd, report, [&](RelayInput& from) { copy_until_end(from, {fd, report}); });
  if (writing.open()) ::dup2(writing.get(), fd);
}

}  // namespace

void relay_remote_output(const RelayReport& report) {
  if (::getpid() == 1) return;  // If we are PID 1, the relay would become our child and could not outlive us.
  RemoteMounts mounts;
  const auto is_remote_file = [&mounts](int fd) {
    struct stat info {};
    return !mounts.remote_mount_of(path_of_descriptor(fd)).empty() && ::fstat(fd, &info) == 0 && S_ISREG(info.st_mode);
  };
  if (is_remote_file(STDOUT_FILENO)) {
    const bool is_one_file = is_same_file(path_of_descriptor(STDOUT_FILENO), path_of_descriptor(STDERR_FILENO));
    relay(STDOUT_FILENO, report);
    if (is_one_file) ::dup2(STDOUT_FILENO, STDERR_FILENO);
  }
  if (is_remote_file(STDERR_FILENO)) relay(STDERR_FILENO, report);
}

void relay_stdout_file(const RelayReport& report) {
  struct stat info {};
  if (::fstat(STDOUT_FILENO, &info) != 0 || !S_ISREG(info.st_mode)) return;
  // HAProxy clears O_APPEND, so seek to the end to protect the existing lines even if no relay can be started.
  if ((::fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND) != 0) ::lseek(STDOUT_FILENO, 0, SEEK_END);
  if (::getpid() != 1) relay(STDOUT_FILENO, report);
}

FilteredStderr::FilteredStderr(const Drops& drops, const RelayReport& report)
    : pipe_(start_relay(STDERR_FILENO, report, [&drops](RelayInput& from) { copy_lines_until_end(from, drops); })) {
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
  // The relay may not yet have written what it has read. Send an empty line, which it reads only after finishing those
  // writes, and then discards.
  if (::write(fd(), "\n", 1) == 1) wait_until_read();
}

}  // namespace shoal::reactor
